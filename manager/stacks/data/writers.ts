// Which services and tasks of a stack write to which data. Policies play no part: two writers damage a
// remote volume as much as a local one.

import { groupBy } from '../../../common/base/group-by.ts';
import { bindName } from '../../../common/data/volume-stamp.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { type Mount, Mount_MountType, type ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { StackService } from '../../../proto/gen/swarm/stacks.ts';
import { isDown } from '../../model/nodes/nodes.ts';
import { isUpdating } from '../../model/releases/facts.ts';
import { releasesOf } from '../../model/releases/record.ts';
import { jobOutcome } from '../../model/services/jobs.ts';
import { isJob } from '../../model/specs/modes.ts';
import { qualifiedNames } from '../../model/specs/sidecars.ts';
import { mountsIn, nameOf } from '../../model/specs/specs.ts';
import { hasEnded, isRunnable, mayBeRunning } from '../../model/tasks/tasks.ts';
import { expandSource, firstTask, manyWriterMounts } from '../../model/volumes/local-volumes.ts';
import { describeData } from '../../model/volumes/obstacles.ts';
import type { ReadTx } from '../../store/types.ts';

/** The tasks that may still write to `data`, although their service has given it up. */
export type OutgoingWriters = (data: string) => Task[];

const SLOT_DATA = 'the volumes of ';

const ANY_NODE = {
  id: 'NODE',
  description: { hostname: 'NODE', platform: { architecture: 'ARCH', os: 'linux' } },
};

/** The names of the volumes and bind sources that `mounts` write to, as those of the first slot. */
export function writtenData(
  spec: ServiceSpec | undefined,
  mounts = mountsIn(spec?.task),
): string[] {
  return mounts.filter(({ readonly }) => !readonly).flatMap((mount) => dataNames(spec, mount));
}

/** Whether both services allow many writers of `data`, so that neither has to wait for the other. */
export function sharesData(data: string, ...specs: (ServiceSpec | undefined)[]): boolean {
  return specs.every((spec) => writtenData(spec, manyWriterMounts(spec?.task)).includes(data));
}

/** Stands for the slot volumes of each container, which follow its name between service and sidecar. */
export function slotData(spec: ServiceSpec | undefined): string[] {
  return qualifiedNames(spec).map((name) => `${SLOT_DATA}${name}`);
}

/** `writtenData` of a service and its pre-start steps. */
export function wantedData({ spec, preStart }: StackService): string[] {
  return [...writtenData(spec), ...preStart.flatMap(({ mounts }) => writtenData(spec, mounts))];
}

/** What the service writes to now, or may write to without another request. */
export function heldData(tx: ReadTx, service: Service): Set<string> {
  const hasFinished =
    isJob(service) && !service.cronStatus && jobOutcome(tx, service).state !== 'running';
  const tasks = tx.find('task', { serviceId: service.id }).filter((task) => mayWrite(tx, task));
  return new Set([
    ...(hasFinished ? [] : writtenData(service.spec)),
    // The orchestrator rolls a failed update back.
    ...(isUpdating(service) ? writtenData(releasesOf(service).accepted.spec) : []),
    ...tasks.flatMap(taskData),
    ...slotData(service.spec),
    ...(isUpdating(service) ? slotData(releasesOf(service).accepted.spec) : []),
    ...tasks.flatMap(({ spec: task }) =>
      task?.sidecars && service.spec ? slotData({ ...service.spec, task }) : [],
    ),
  ]);
}

/** Reads the stack's tasks at the first call, which most rollouts never make. */
export function outgoingWriters(tx: ReadTx, stack: string): OutgoingWriters {
  const released = (task: Task) => {
    const service = tx.get('service', task.serviceId);
    const isCurrent = service && task.specVersion?.index === service.specVersion?.index;
    if (isCurrent || !mayWrite(tx, task)) return [];
    const kept = new Set(writtenData(service?.spec));
    return taskData(task).flatMap((name) => (kept.has(name) ? [] : { name, task }));
  };
  let byData: ReadonlyMap<string, { readonly task: Task }[]> | undefined;
  return (data) => {
    byData ??= groupBy(tx.find('task', { stack }).flatMap(released), ({ name }) => name);
    return byData.get(data)?.map(({ task }) => task) ?? [];
  };
}

/** Names the mount rather than `data`, which may come from driver options that a viewer must not see. */
export function describeWritten({ spec, preStart }: StackService, data: string): string {
  if (data.startsWith(SLOT_DATA)) return data;
  const mounts = [...containersIn(spec?.task), ...preStart].flatMap((one) => one.mounts);
  return describeData(mounts.find((mount) => dataNames(spec, mount).includes(data))?.source ?? '');
}

/** A node that is down cannot confirm a stop. When it returns, its agent orders the writers itself. */
function mayWrite(tx: ReadTx, task: Task): boolean {
  // A service's task that has just ended may be restarted with its own spec.
  if (isRunnable(task)) return !hasEnded(task) || task.jobIteration === undefined;
  return mayBeRunning(task) && !isDown(tx.get('node', task.nodeId));
}

function taskData({ spec, serviceAnnotations }: Task): string[] {
  return writtenData({ task: spec, annotations: serviceAnnotations, networks: [] });
}

function dataNames(spec: ServiceSpec | undefined, mount: Mount): string[] {
  const id = nameOf(spec);
  const source = mount.source.includes('{{')
    ? expandSource(mount.source, { ...firstTask({ id, spec }), slot: 1, id, name: id }, ANY_NODE)
    : mount.source;
  if (!source) return [];
  if (mount.type === Mount_MountType.BIND) return [bindName(source) ?? []].flat();
  if (mount.type !== Mount_MountType.VOLUME) return [];
  // Volumes of different names are the same data if they mount the same directory or export.
  const { device = '', o = '' } = mount.volumeOptions?.driverConfig?.options ?? {};
  if (!device.includes('/')) return [source];
  const server = /(?:^|,)addr=([^,]*)/.exec(o)?.[1] ?? '';
  return [source, `${server}${bindName(device) ?? device}`];
}
