import { randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import type { RestoredVolume } from '../../../../common/api/data/volume-restore.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { withoutPolicyLabels } from '../../../../common/data/backups/policy-labels.ts';
import { humanSize } from '../../../../common/formats/units.ts';
import { CliError } from '../../../base/cli-error.ts';
import { ApiError, ignoreNotFound } from '../../../client/client.ts';
import { LABELS, type Volume } from '../model.ts';
import type { DataPlan, Location, VolumeCopy } from '../plan/data-plan.ts';
import { isUsed } from '../plan/volumes.ts';
import { engineOf, type Session, say } from '../session.ts';
import { NodeFiles, TEMPORARY, TEMPORARY_FILTER } from '../source/files.ts';

const PROGRESS_MS = 10_000;

const referenceOf = ({ nodeId, name }: Location) => `${nodeId}/${name}`;
const pathOf = (at: Location) => `/volumes/${referenceOf(at)}`;

/** Does all that can be done while the writers run. Returns the function that copies the data. */
export async function prepareData(session: Session, plan: DataPlan): Promise<() => Promise<void>> {
  const { cluster } = session;
  const create = (to: Location, fields: object) =>
    cluster.post('/volumes/create', { body: { Name: referenceOf(to), ...fields } });
  for (const bind of plan.binds) await checkBind(session, bind);
  for (const at of plan.obsolete) {
    if (isUsed(await cluster.get<Volume>(pathOf(at)))) throw changed(at);
    await cluster.delete(pathOf(at));
  }
  for (const { to, volume } of plan.definitions)
    await create(to, {
      Labels: withoutPolicyLabels(volume.Labels ?? {}),
      DriverOpts: volume.Options,
    });
  const steps: (() => Promise<void>)[] = [];
  for (const copy of plan.copies.filter(({ action }) => action !== 'keep')) {
    const open = await new NodeFiles(engineOf(session, copy.from.nodeId).api).openVolume(
      copy.from.name,
    );
    // Docker stores a mount's labels with the volume. Here, policies stay with the service.
    await create(copy.to, { Labels: withoutPolicyLabels(copy.labels) });
    steps.push(() => copyVolume(session, copy, open));
  }
  return async () => {
    for (const step of steps) await step();
  };
}

/** Copies into temporary volumes: under its real name, a deploy would serve the stale copy. */
export function rehearsalOf(plan: DataPlan): DataPlan {
  const copies = plan.copies.map((copy) => ({
    ...copy,
    to: { ...copy.to, name: `swarmctl-import-rehearsal-${randomUUID()}` },
    labels: TEMPORARY,
  }));
  return { ...plan, copies };
}

/** Also those of an interrupted run. */
export async function removeRehearsalCopies({ cluster }: Session): Promise<void> {
  const { Volumes } = await cluster.get<{ Volumes: Volume[] }>('/volumes', TEMPORARY_FILTER);
  for (const volume of Volumes.filter((one) => !isUsed(one)))
    await cluster.delete(`/volumes/${volume.Name}`).catch(ignoreNotFound);
}

/** Once the source writes again after a failed cutover, a deploy must not find its copies. */
export async function removeStaleCopies(session: Session, { copies }: DataPlan): Promise<void> {
  const { cluster } = session;
  for (const { to, labels } of copies.filter(({ action }) => action === 'replace')) {
    try {
      const volume = await cluster.get<Volume>(pathOf(to)).catch(ignoreNotFound);
      if (!volume || volume.Labels?.[LABELS.origin] !== labels[LABELS.origin]) continue;
      if (isUsed(volume)) throw new CliError('a task has used it');
      await cluster.delete(pathOf(to));
    } catch (error) {
      say(
        session,
        `WARNING: volume ${to.text} is stale, but was not removed (${errorMessage(error)}): do not deploy on it`,
      );
    }
  }
}

/** Throws if a service runs, but not with the data that was copied for it. */
export async function requireServed({ cluster }: Session, { copies }: DataPlan): Promise<void> {
  for (const { to } of copies.filter(({ isServed }) => isServed)) {
    if (!isUsed(await cluster.get<Volume>(pathOf(to))))
      throw new CliError(
        `no task has started with volume ${to.text}: see "swarmctl volume ls --cluster"`,
      );
  }
}

/** The node stages the archive and swaps it in, so an interrupted copy changes nothing. */
async function copyVolume(
  session: Session,
  { from, to, labels, action }: VolumeCopy,
  open: () => Promise<Readable>,
): Promise<void> {
  const { cluster } = session;
  const force = action === 'replace';
  const requireReplaceable = async () => {
    const present = await cluster.get<Volume>(pathOf(to));
    if (present.Labels?.[LABELS.origin] !== labels[LABELS.origin] || (force && isUsed(present)))
      throw changed(to);
  };
  await requireReplaceable();
  say(session, `Copying volume ${to.text}`);
  const began = performance.now();
  const tar = await open();
  let bytes = 0;
  async function* counted(): AsyncGenerator<Buffer> {
    for await (const chunk of tar) {
      bytes += chunk.length;
      yield chunk;
    }
    // A task may have come and gone during a long upload, whose end commits the copy.
    await requireReplaceable();
  }
  const report = () =>
    say(session, `  ${humanSize(bytes)} in ${((performance.now() - began) / 1000).toFixed(1)} s`);
  const timer = setInterval(report, PROGRESS_MS);
  try {
    const response = await cluster.upload('PUT', '/volume-archive', Readable.from(counted()), {
      volume: referenceOf(to),
      force,
    });
    const [warning] = ((await json(response)) as RestoredVolume).Warnings;
    if (warning) throw new CliError(warning);
    report();
  } catch (error) {
    if (!force && error instanceof ApiError && error.status === 409)
      say(session, '  skipped: it has files already; remove it to copy it again');
    else
      throw new CliError(`cannot copy volume ${from.text} to ${to.text}: ${errorMessage(error)}`);
  } finally {
    clearInterval(timer);
    tar.destroy();
  }
}

async function checkBind(session: Session, { from, to }: DataPlan['binds'][number]): Promise<void> {
  const hasFiles = await new NodeFiles(session.cluster, to.nodeId)
    .hasFiles(to.name)
    .catch((error: unknown) => {
      throw new CliError(`cannot use ${to.text} (${errorMessage(error)}): copy ${from.text} there`);
    });
  if (!hasFiles && (await new NodeFiles(engineOf(session, from.nodeId).api).hasFiles(from.name)))
    throw new CliError(`${to.text} has no files, but ${from.text} at the source has: copy them`);
}

function changed({ text }: Location): CliError {
  return new CliError(
    `volume ${text} has been created or used since the plan was made: repeat the command`,
  );
}
