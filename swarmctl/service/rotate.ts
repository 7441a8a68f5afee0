// `secret rotate` and `config rotate`. Each step acts on the current state, so that repeating the
// command completes an interrupted one.

import type { ServiceObject, ServiceSpec } from '../../common/api/docker/objects.ts';
import { formatRoutes } from '../../common/edge/routes/format.ts';
import { storedRoutes } from '../../common/edge/routes/label.ts';
import { ROUTES_LABEL } from '../../common/edge/routes/route.ts';
import { mapRouteSecrets, routeSecrets } from '../../common/edge/routes/secrets.ts';
import { hasSchedule } from '../../common/formats/cron/labels.ts';
import { wording } from '../../common/remedies/advise.ts';
import { apiSubject } from '../../common/remedies/subject.ts';
import { versionOf } from '../../common/workloads/file-versions.ts';
import { containerSpecsOf } from '../../common/workloads/options/sidecars.ts';
import { CliError } from '../base/cli-error.ts';
import { ignoreNotFound } from '../client/client.ts';
import { retryStale } from '../client/retry-stale.ts';
import { type Context, describeError, print } from '../output/context.ts';
import {
  type FileKind,
  fetchVersions,
  namedFile,
  REFERENCE_KEYS,
  referencesOf,
  type StoredFile,
} from './file-versions.ts';
import { waitUntilConverged } from './progress/progress.ts';
import { waitForServiceRoutes } from './routes.ts';
import { stacksOf, watchSite } from './site.ts';
import { printWarnings, type Warned } from './warnings.ts';

export interface RotateFlags {
  readonly detach?: boolean;
  readonly quiet?: boolean;
}

interface Rotation {
  readonly kind: FileKind;
  readonly latest: StoredFile;
  readonly older: readonly StoredFile[];
}

/** `data` is base64. */
export async function rotate(
  context: Context,
  kind: FileKind,
  name: string,
  data: string,
  flags: RotateFlags,
): Promise<void> {
  const rotation = await storeVersion(context, kind, name, data);
  print(context, rotation.latest.Spec.Name);
  const services = await context.api.get<ServiceObject[]>('/services');
  const outdated = services.filter(({ Spec }) => uses(Spec, kind, rotation.older));
  for (const { Spec } of outdated.filter(({ Spec }) => runsOnUpdate(Spec))) {
    const { base } = versionOf(namedFile(rotation.latest));
    const remedy = wording({ action: 'use-latest', service: apiSubject(Spec), kind, name: base });
    context.err.write(
      `WARNING: job ${Spec.Name} keeps its version, since an update would run it again. To do so, ${remedy}.\n`,
    );
  }
  const confirmSite = await watchSite(context, stacksOf(flags.detach ? [] : outdated));
  const updated: ServiceObject[] = [];
  await forEachService(
    context,
    outdated.filter(({ Spec }) => !runsOnUpdate(Spec)),
    async (service) => {
      if (await retryStale(() => updateService(context, service.ID, rotation)))
        updated.push(service);
    },
  );
  if (!flags.detach) {
    const resumed = services.filter(
      ({ Spec, UpdateStatus }) =>
        uses(Spec, kind, [rotation.latest]) &&
        /^(updating|paused)$/.test(UpdateStatus?.State ?? ''),
    );
    await forEachService(context, [...updated, ...resumed], (service) =>
      waitForRollout(context, service, rotation, flags),
    );
  }
  if (context.exit.code !== 0) return;
  await confirmSite({ done: `the ${kind} is rotated`, quiet: flags.quiet });
  await removeUnused(context, rotation);
}

async function storeVersion(
  context: Context,
  kind: FileKind,
  name: string,
  Data: string,
): Promise<Rotation> {
  const path = `/${kind}s/${encodeURIComponent(name)}/rotate`;
  const { ID } = await context.api.post<{ ID: string }>(path, { body: { Data } });
  const latest = await context.api.get<StoredFile>(`/${kind}s/${ID}`);
  const { base, version } = versionOf(namedFile(latest));
  const [versions = []] = await fetchVersions(context, kind, [base]);
  // A concurrent rotation may have added a newer version, which this one must leave alone.
  const older = versions.filter((file) => versionOf(namedFile(file)).version < version);
  return { kind, latest, older };
}

/** One service's failure must not leave the others on the old version. */
async function forEachService(
  context: Context,
  services: readonly ServiceObject[],
  action: (service: ServiceObject) => Promise<void>,
): Promise<void> {
  for (const service of services) {
    await action(service).catch((error: unknown) => {
      context.err.write(`${service.Spec.Name}: ${describeError(error)}\n`);
      context.exit.code = 1;
    });
  }
}

/** False if the service no longer uses an older version. */
async function updateService(context: Context, id: string, rotation: Rotation): Promise<boolean> {
  const { Spec, Version, Releases } = await context.api.get<ServiceObject>(`/services/${id}`);
  if (!uses(Spec, rotation.kind, rotation.older)) return false;
  if (Releases?.Candidate?.Phase === 'held' && usesInTasks(Spec, rotation.kind, rotation.older)) {
    context.err.write(
      `WARNING: service ${Spec.Name} holds a rejected release, which is tried again with the new ${rotation.kind}. If it fails, run "swarmctl service rollback ${Spec.Name}" and repeat this command.\n`,
    );
  }
  const answer = await context.api.post<Warned>(`/services/${id}/update`, {
    query: { version: Version.Index, registryAuthFrom: 'spec' },
    body: withLatestInRoutes(withLatest(Spec, rotation), rotation),
  });
  printWarnings(context, answer);
  return true;
}

async function waitForRollout(
  context: Context,
  { ID, Spec }: ServiceObject,
  { kind, latest, older }: Rotation,
  flags: RotateFlags,
): Promise<void> {
  if (!flags.quiet) print(context, `updating service ${Spec.Name}`);
  // A route's secret replaces no task, so an update or canary that is under way is not its concern.
  if (usesInTasks(Spec, kind, [latest, ...older])) await waitUntilConverged(context, ID, flags);
  const service = await context.api.get<ServiceObject>(`/services/${ID}`);
  if (uses(service.Spec, kind, older))
    throw new CliError(
      `rolled back to the old ${kind}; see "service ps ${Spec.Name}" for the cause`,
    );
  await waitForServiceRoutes(context, ID, { spec: service.Spec, before: Spec }, flags);
}

/** Keeps the versions of previous specs, so that `service rollback` works. */
async function removeUnused(context: Context, { kind, older }: Rotation): Promise<void> {
  const services = await context.api.get<ServiceObject[]>('/services');
  const specs = services.flatMap(({ Spec, PreviousSpec }) => [Spec, PreviousSpec]);
  for (const file of older) {
    if (specs.some((spec) => uses(spec, kind, [file]))) continue;
    await context.api.delete(`/${kind}s/${file.ID}`).catch(ignoreNotFound);
  }
}

function withLatest(spec: ServiceSpec, rotation: Rotation): ServiceSpec {
  const task = withLatestIn(spec.TaskTemplate, rotation);
  const Sidecars = task.Sidecars?.map((sidecar) => withLatestIn(sidecar, rotation));
  return { ...spec, TaskTemplate: { ...task, ...(Sidecars && { Sidecars }) } };
}

function withLatestIn<T extends ServiceSpec['TaskTemplate']>(
  holder: T,
  { kind, latest, older }: Rotation,
): T {
  const { list, id, name } = REFERENCE_KEYS[kind];
  const container = holder.ContainerSpec;
  if (!container) return holder;
  const references = referencesOf(container, kind).map((reference) =>
    older.some(({ ID }) => ID === reference[id])
      ? { ...reference, [id]: latest.ID, [name]: latest.Spec.Name }
      : reference,
  );
  const ContainerSpec = { ...container, [list]: references };
  return { ...holder, ContainerSpec };
}

function withLatestInRoutes(spec: ServiceSpec, { kind, latest, older }: Rotation): ServiceSpec {
  if (!usesInRoutes(spec, kind, older)) return spec;
  const routes = storedRoutes(spec.Labels).map((route) =>
    mapRouteSecrets(route, (secret) =>
      older.some(({ Spec }) => Spec.Name === secret.name)
        ? { ...secret, name: latest.Spec.Name }
        : secret,
    ),
  );
  return { ...spec, Labels: { ...spec.Labels, [ROUTES_LABEL]: formatRoutes(routes) } };
}

/** A stored label names exact versions. */
function usesInRoutes(
  spec: ServiceSpec | undefined,
  kind: FileKind,
  files: readonly StoredFile[],
): boolean {
  const secrets = kind === 'secret' ? storedRoutes(spec?.Labels).flatMap(routeSecrets) : [];
  return secrets.some(({ name }) => files.some(({ Spec }) => Spec.Name === name));
}

function uses(
  spec: ServiceSpec | undefined,
  kind: FileKind,
  files: readonly StoredFile[],
): boolean {
  return usesInRoutes(spec, kind, files) || usesInTasks(spec, kind, files);
}

function usesInTasks(
  spec: ServiceSpec | undefined,
  kind: FileKind,
  files: readonly StoredFile[],
): boolean {
  return containerSpecsOf(spec)
    .flatMap((container) => referencesOf(container, kind))
    .some((reference) => files.some(({ ID }) => ID === reference[REFERENCE_KEYS[kind].id]));
}

/** Any update runs a job again, unless it has a schedule. */
export function runsOnUpdate({ Mode, Labels }: ServiceSpec): boolean {
  return Boolean(Mode?.ReplicatedJob ?? Mode?.GlobalJob) && !hasSchedule(Labels);
}
