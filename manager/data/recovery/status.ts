import type { RecoveryStatus, RecoveryStep } from '../../../common/api/data/recovery.ts';
import type { Steps } from '../../../common/async/time-slices.ts';
import { failedPrecondition } from '../../../common/base/errors.ts';
import { splitDomain, splitReference } from '../../../common/docker/images/reference.ts';
import { wording } from '../../../common/remedies/advise.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import { type BackupRun, BackupRun_Phase as Phase } from '../../../proto/gen/swarm/backups.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { type HealthOptions, healthOf } from '../../model/health/convergence.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { isUpdatePaused } from '../../model/releases/facts.ts';
import { servingOf } from '../../model/serving.ts';
import { isJob } from '../../model/specs/modes.ts';
import { change, operation } from '../../model/specs/remedy-subject.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { byAge, isRunnable, isRunning, stateOf } from '../../model/tasks/tasks.ts';
import { taskVolumes } from '../../model/volumes/claims.ts';
import { firstTask } from '../../model/volumes/local-volumes.ts';
import { isLostData, lostDataObstacle } from '../../model/volumes/lost-data.ts';
import { isUnfinished, isUnfinishedRestore, lostCopyOfTask } from '../../model/volumes/restores.ts';
import type { ReadTx } from '../../store/types.ts';
import { currentLosses } from './unrestored.ts';

const REJECTIONS_MAX = 3;

type Outcome = Omit<RecoveryStep, 'Name'>;

/** How far a recovered cluster is from running all its services with their data. */
export function* recoveryStatus(tx: ReadTx, now: number): Steps<RecoveryStatus> {
  const [cluster] = tx.all('cluster');
  const [parent] = cluster?.ancestors ?? [];
  if (!parent) throw failedPrecondition('this swarm was not recovered from a backup target');
  const runs = [...tx.all('backupRun')].filter((run) => run.isRecovery || isUnfinishedRestore(run));
  const awaited = new Set(runs.filter(isUnfinished).flatMap(namesOf));
  // The clients of a database are expected to crash until it is restored.
  const sinceIndex = runs.reduce((last, { meta }) => Math.max(last, meta?.version?.index ?? 0), 0);
  const outcomes = new Map<Service, Outcome>();
  for (const service of [...tx.all('service')]) {
    const outcome =
      dataOutcome(tx, service, awaited) ?? healthOutcome(tx, service, { now, sinceIndex });
    if (outcome) outcomes.set(service, outcome);
    yield;
  }
  // The registry may be one of the services, so only the rejections since the last start count.
  const startedAt = [...outcomes]
    .filter(([, { State }]) => State === 'done')
    .flatMap(([{ id }]) => tx.find('task', { serviceId: id }).filter(isRunning))
    .reduce((last, { meta }) => Math.max(last, meta?.version?.index ?? 0), sinceIndex);
  const services = [...outcomes].map(([service, outcome]): RecoveryStep => {
    const Message = outcome.State === 'failing' && rejectionsOf(tx, service, startedAt);
    return { Name: nameOf(service.spec), ...(Message ? { State: 'blocked', Message } : outcome) };
  });
  const restores = runs.map((run) => ({ Name: titleOf(run), ...runOutcome(tx, run) }));
  return { Restores: restores, Services: services, Unrestored: currentLosses(tx, parent) };
}

function namesOf({ volumes }: BackupRun): string[] {
  return volumes.map(({ name }) => name);
}

function titleOf(run: BackupRun): string {
  return `${namesOf(run).join(', ')}${run.copyOf ? ` of ${run.copyOf}` : ''}`;
}

function runOutcome(tx: ReadTx, run: BackupRun): Outcome {
  const { phase, bytes, totalBytes } = run;
  const error = run.error.replaceAll('\n', '. ');
  const node = nodeName(tx, run.nodeId);
  if (phase === Phase.COMPLETED)
    return {
      State: 'done',
      Message: [
        ...(run.installingOn.length > 0 ? [`restored on ${node}`] : []),
        ...run.warnings,
      ].join('; '),
    };
  // The services that still lack the data are blocked.
  if (!isUnfinished(run))
    return { State: 'done', Message: `not restored: ${error || 'cancelled'}` };
  if (error || phase === Phase.QUEUED) return { State: 'waiting', Message: error || 'queued' };
  const percent = totalBytes > 0 ? Math.min(100, Math.floor((100 * bytes) / totalBytes)) : 0;
  return { State: 'running', Message: `restoring on ${node}, ${percent}%` };
}

function dataOutcome(
  tx: ReadTx,
  service: Service,
  awaited: ReadonlySet<string>,
): Outcome | undefined {
  const wanted = tx.find('task', { serviceId: service.id }).filter(isRunnable);
  const [copy] = wanted.flatMap((task) => lostCopyOfTask(tx, task) ?? []);
  if (copy && awaited.has(copy.volume))
    return { State: 'waiting', Message: `waiting for volume ${copy.volume}` };
  if (copy) return { State: 'blocked', Message: lostDataObstacle(tx, copy).text };
  const unplaced = wanted.filter(({ nodeId }) => !nodeId);
  const tasks = service.cronStatus ? [firstTask(service)] : unplaced;
  const volumes = tasks.flatMap((task) => taskVolumes(tx, task));
  const lost = volumes.find(({ name, claim }) => claim && isLostData(claim) && !awaited.has(name));
  if (lost?.claim) return { State: 'blocked', Message: lostDataObstacle(tx, lost.claim).text };
  const volume = volumes.find(({ name }) => awaited.has(name));
  return volume && { State: 'waiting', Message: `waiting for volume ${volume.name}` };
}

function healthOutcome(tx: ReadTx, service: Service, options: HealthOptions): Outcome | undefined {
  if (isJob(service)) return undefined;
  const { state, message, isExhausted, desired } = healthOf(tx, service, options);
  const { serves } = servingOf(tx, service);
  const wanted = tx.find('task', { serviceId: service.id }).filter(isRunnable);
  // An update that had failed before the backup leaves the old version serving, as it did then.
  const isAsBefore = isUpdatePaused(service) && serves && wanted.every(isRunning);
  if (isAsBefore || (state === 'ready' && serves !== false))
    return { State: 'done', Message: serves ? 'running' : 'has no tasks to run' };
  if (isExhausted) {
    const retry = wording(operation('restart', service));
    return { State: 'blocked', Message: `${message}; it is not restarted: ${retry}` };
  }
  const Message = message ?? (desired === 0 ? 'no node is eligible' : 'starting');
  return { State: state === 'failed' ? 'failing' : 'waiting', Message };
}

/** Why the service needs a person, if nodes keep rejecting its tasks after the Raft index `since`. */
function rejectionsOf(tx: ReadTx, service: Service, since: number): string | undefined {
  const rejected = tx
    .find('task', { serviceId: service.id })
    .filter((task) => stateOf(task) === TaskState.REJECTED)
    .filter(({ meta }) => (meta?.version?.index ?? 0) > since)
    .sort(byAge);
  const last = rejected.at(-1);
  // Tasks of several slots may fail in the same brief outage.
  const attempts = rejected.filter(
    ({ slot, nodeId }) => slot === last?.slot && (slot > 0 || nodeId === last.nodeId),
  );
  if (!last || attempts.length < REJECTIONS_MAX) return undefined;
  const registries = containersIn(last.spec).map(
    ({ image }) => splitDomain(splitReference(image).name).domain,
  );
  const update = wording(change(service, 'image'));
  return `its tasks are rejected: ${last.status?.err}; if ${[...new Set(registries)].join(' or ')} has lost its image, push that again, or ${update}`;
}
