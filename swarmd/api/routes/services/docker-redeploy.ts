// `docker stack deploy` sends a whole spec, without the Compose keys that it ignores. If `swarmctl` deployed the
// service, the labels of those keys stay. A label that the file spelled out is that client's to drop.
import { isDeepStrictEqual } from 'node:util';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { truncatedList } from '../../../../common/base/text.ts';
import { ROUTES_LABEL } from '../../../../common/edge/routes/route.ts';
import { CRON_LABELS, hasSchedule } from '../../../../common/formats/cron/labels.ts';
import type { JsonReader } from '../../../../common/formats/json/reader.ts';
import {
  type LabelPlace,
  literalLabels,
  ON_CONTAINER,
  ON_SERVICE,
  onMount,
} from '../../../../common/workloads/labels/extension-labels.ts';
import { optionLabel, optionsIn } from '../../../../common/workloads/options/labels.ts';
import { containerOf, withContainer } from '../../../../manager/index.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import { type Mount, type ServiceSpec, VolumeOptions } from '../../../../proto/gen/swarm/specs.ts';

type Labels = Readonly<Record<string, string>>;
type Keep = (place: LabelPlace, sent: Labels | undefined, stored: Labels | undefined) => Labels;

const LABELS_SHOWN = 8;

export interface Redeploy {
  readonly spec: ServiceSpec;
  /** See `literalLabels`. */
  readonly literal: string[];
  readonly warnings: readonly string[];
}

/** A spec that was read has a runtime, which `docker stack deploy` does not send. */
export function isRedeploy(json: JsonReader): boolean {
  return !json.object('TaskTemplate')?.has('Runtime');
}

/** Undefined for any other update. */
export function dockerRedeploy(
  json: JsonReader,
  sent: ServiceSpec,
  { spec: stored, stackStamp }: Service,
): Redeploy | undefined {
  const stackOf = (spec: ServiceSpec) => spec.annotations?.labels[STACK_LABEL];
  if (!isRedeploy(json) || !stored || !stackStamp || stackOf(sent) !== stackOf(stored))
    return undefined;
  const wasLiteral = new Set(stackStamp.literalLabels?.ids);
  const kept: string[] = [];
  const keep: Keep = ({ isExtension, idOf }, given = {}, before = {}) => {
    const missing = Object.entries(before).filter(
      ([key]) => isExtension(key) && !(key in given) && !wasLiteral.has(idOf(key)),
    );
    kept.push(...missing.map(([key]) => idOf(key)));
    const merged = { ...given, ...Object.fromEntries(missing) };
    // Another order of the keys would replace the tasks.
    return isDeepStrictEqual(merged, { ...before }) ? before : merged;
  };
  let spec = withContainerLabels(withServiceLabels(sent, stored, keep), stored, keep);
  if (kept.includes(CRON_LABELS.schedule)) spec = asJob(spec, stored);
  if (kept.includes(ROUTES_LABEL)) spec = withStoredOrder(json, spec, stored);
  const warning = `kept what "docker stack deploy" cannot express: ${truncatedList(kept, LABELS_SHOWN)}. To change or remove that, use "swarmctl stack deploy".`;
  return { spec, literal: literalLabelsOf(sent), warnings: kept.length > 0 ? [warning] : [] };
}

function literalLabelsOf(spec: ServiceSpec): string[] {
  const { labels, mounts = [] } = containerOf(spec) ?? {};
  return literalLabels([
    [ON_SERVICE, spec.annotations?.labels],
    [ON_CONTAINER, labels],
    ...mounts.map(({ target, volumeOptions }) => [onMount(target), volumeOptions?.labels] as const),
  ]);
}

function withServiceLabels(sent: ServiceSpec, stored: ServiceSpec, keep: Keep): ServiceSpec {
  if (!sent.annotations) return sent;
  const given = sent.annotations.labels;
  // A schedule's settings come with it.
  const replaced: readonly string[] = hasSchedule(given) ? Object.values(CRON_LABELS) : [];
  const isExtension = (key: string) => ON_SERVICE.isExtension(key) && !replaced.includes(key);
  const labels = keep({ ...ON_SERVICE, isExtension }, given, stored.annotations?.labels);
  return { ...sent, annotations: { ...sent.annotations, labels } };
}

function withContainerLabels(sent: ServiceSpec, stored: ServiceSpec, keep: Keep): ServiceSpec {
  const [container, before] = [containerOf(sent), containerOf(stored)];
  if (!container || !before) return sent;
  const labels = keep(ON_CONTAINER, container.labels, before.labels);
  const enabledOptions = optionsIn(labels).filter(
    (name) => optionLabel(name) in container.labels || before.enabledOptions.includes(name),
  );
  const mounts = container.mounts.map((mount) => withMountLabels(mount, before.mounts, keep));
  return withContainer(sent, { labels, enabledOptions, mounts });
}

/** Policies belong to the volume, so they follow it to another target. */
function withMountLabels(mount: Mount, stored: readonly Mount[], keep: Keep): Mount {
  const same = stored.filter(({ type, source }) => type === mount.type && source === mount.source);
  const old =
    same.find(({ target }) => target === mount.target) ?? (mount.source ? same[0] : undefined);
  if (!old?.volumeOptions) return mount;
  const options = mount.volumeOptions ?? VolumeOptions.fromPartial({});
  const labels = keep(onMount(old.target), options.labels, old.volumeOptions.labels);
  return Object.keys(labels).length > 0
    ? { ...mount, volumeOptions: { ...options, labels } }
    : mount;
}

/** A schedule turns a service of the file into a job, which has no rolling updates. */
function asJob(sent: ServiceSpec, { mode, update, rollback }: ServiceSpec): ServiceSpec {
  return sent.mode?.$case === mode?.$case ? sent : { ...sent, mode, update, rollback };
}

/** With routes, an `update_config` without `order` does not mean stop-first. */
function withStoredOrder(json: JsonReader, sent: ServiceSpec, stored: ServiceSpec): ServiceSpec {
  const ordered = (key: 'update' | 'rollback', field: string) => {
    const [config, order] = [sent[key], stored[key]?.order];
    const isOmitted = !json.object(field)?.string('Order');
    return config && order !== undefined && isOmitted ? { ...config, order } : config;
  };
  return {
    ...sent,
    update: ordered('update', 'UpdateConfig'),
    rollback: ordered('rollback', 'RollbackConfig'),
  };
}
