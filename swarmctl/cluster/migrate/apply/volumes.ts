import { randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import type { RestoredVolume } from '../../../../common/api/data/volume-restore.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { withoutPolicyLabels } from '../../../../common/data/backups/policy-labels.ts';
import { labelsHeader, WRITER_NAMES_XATTR } from '../../../../common/data/volume-archive.ts';
import { XATTR_PREFIX } from '../../../../common/formats/tar/format.ts';
import { paxHeader } from '../../../../common/formats/tar/writer.ts';
import { CliError } from '../../../base/cli-error.ts';
import { ApiError, ignoreNotFound } from '../../../client/client.ts';
import { LABELS, placeKey, type Volume } from '../model.ts';
import type { Batch } from '../plan/batch.ts';
import type { DataPlan, Location, VolumeCopy } from '../plan/data-plan.ts';
import { unique } from '../plan/scope.ts';
import { stopMark } from '../plan/stopping.ts';
import { isUsed } from '../plan/volumes.ts';
import { engineOf, type Session, say } from '../session.ts';
import { NodeFiles, TEMPORARY, TEMPORARY_FILTER } from '../source/files.ts';
import { withTransfer } from './transfer.ts';

export const volumeAt = (at: Location): string => `/volumes/${placeKey(at)}`;

type Copies = DataPlan & Pick<Batch, 'writers' | 'isRehearsal'>;

/** Does all that can be done while the writers run. Returns the function that copies the data. */
export async function prepareData(session: Session, plan: Copies): Promise<() => Promise<void>> {
  const { cluster } = session;
  for (const bind of plan.binds) await checkBind(session, bind);
  for (const at of plan.obsolete) {
    if (isUsed(await cluster.get<Volume>(volumeAt(at)))) throw changed(at);
    await cluster.delete(volumeAt(at));
  }
  for (const { to, volume } of plan.definitions) {
    const body = {
      Name: placeKey(to),
      Labels: withoutPolicyLabels(volume.Labels ?? {}),
      DriverOpts: volume.Options,
    };
    await cluster.post('/volumes/create', { body });
  }
  const steps: (() => Promise<void>)[] = [];
  for (const copy of plan.copies.filter(({ action }) => action !== 'keep')) {
    const { from, bind } = copy;
    const files = new NodeFiles(engineOf(session, from.nodeId).api);
    const open = await files.open(from.name, { isFile: bind?.copy.isFile, hidden: bind?.hidden });
    steps.push(async () =>
      plan.isRehearsal
        ? upload(session, rehearsalOf(copy), open)
        : copyUnlessCurrent(session, await withFinalLabels(session, plan, copy, files), open),
    );
  }
  return async () => {
    for (const step of steps) await step();
  };
}

/** Copies into a temporary volume: under its real name, a deploy would serve the stale copy. */
function rehearsalOf(copy: VolumeCopy): VolumeCopy {
  return {
    ...copy,
    to: { ...copy.to, name: `swarmctl-import-rehearsal-${randomUUID()}` },
    labels: TEMPORARY,
  };
}

/** Adds what tells a later run whether the source still has the same data. */
async function withFinalLabels(
  { control }: Session,
  { writers }: Copies,
  copy: VolumeCopy,
  files: NodeFiles,
): Promise<VolumeCopy> {
  const marks: string[] = [];
  for (const id of unique([...writers.map(({ workload }) => workload.service.ID), ...copy.writers]))
    marks.push(stopMark((await control.inspect(id)).service));
  const digest = copy.bind && (await files.describe(copy.from.name, copy.bind.hidden)).digest;
  const labels = {
    ...copy.labels,
    ...(marks.length > 0 && { [LABELS.writers]: marks.sort().join() }),
    ...(digest && { [LABELS.files]: digest }),
  };
  return { ...copy, labels };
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
      const volume = await cluster.get<Volume>(volumeAt(to)).catch(ignoreNotFound);
      if (!volume || volume.Labels?.[LABELS.origin] !== labels[LABELS.origin]) continue;
      if (isUsed(volume)) throw new CliError('a task has used it');
      await cluster.delete(volumeAt(to));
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
    if (!isUsed(await cluster.get<Volume>(volumeAt(to))))
      throw new CliError(
        `no task has started with volume ${to.text}: see "swarmctl volume ls --cluster"`,
      );
  }
}

async function copyUnlessCurrent(
  session: Session,
  copy: VolumeCopy,
  open: () => Promise<Readable>,
): Promise<void> {
  const { to, labels, action } = copy;
  const present = await session.cluster.get<Volume>(volumeAt(to)).catch(ignoreNotFound);
  if (present) {
    const hasSame = (label: string) => present.Labels?.[label] === labels[label];
    if (!hasSame(LABELS.origin)) throw changed(to);
    if (labels[LABELS.writers] && hasSame(LABELS.writers) && hasSame(LABELS.files))
      return say(
        session,
        `Reusing volume ${to.text}: its writers have stayed stopped since the copy`,
      );
    if (action === 'replace') {
      if (isUsed(present)) throw changed(to);
      await session.cluster.delete(volumeAt(to));
    }
  }
  await upload(session, copy, open);
}

/** The node stages the archive, so the volume exists only once it is complete. */
async function upload(
  session: Session,
  { from, to, labels, action, hostnames }: VolumeCopy,
  open: () => Promise<Readable>,
): Promise<void> {
  const { cluster } = session;
  async function* archive(tar: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    // Docker stores a mount's labels with the volume. Here, policies stay with the service.
    yield labelsHeader(withoutPolicyLabels(labels));
    // The record applies to the first entry, the volume's root.
    if (hostnames.length > 0)
      yield paxHeader('x', [[XATTR_PREFIX + WRITER_NAMES_XATTR, hostnames.join(' ')]]);
    yield* tar;
    // A deploy may have created the volume during a long upload, whose end commits the copy.
    if (action === 'replace' && (await cluster.get(volumeAt(to)).catch(ignoreNotFound)))
      throw changed(to);
  }
  say(session, `Copying volume ${to.text}`);
  try {
    await withTransfer(session, await open(), async (tar) => {
      const response = await cluster.upload('PUT', '/volume-archive', Readable.from(archive(tar)), {
        volume: placeKey(to),
      });
      const [warning] = ((await json(response)) as RestoredVolume).Warnings;
      if (warning) throw new CliError(warning);
    });
  } catch (error) {
    if (action === 'fill' && error instanceof ApiError && error.status === 409)
      say(session, '  skipped: it has files already; remove it to copy it again');
    else
      throw new CliError(`cannot copy ${from.text} to volume ${to.text}: ${errorMessage(error)}`);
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
