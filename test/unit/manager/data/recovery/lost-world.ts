import type { StatePlan } from '../../../../../common/api/data/recovery.ts';
import { systemRandom as random } from '../../../../../common/base/random.ts';
import { FEATURE_LEVEL } from '../../../../../common/base/version.ts';
import type { StoredBackup } from '../../../../../common/data/backups/stored-backup.ts';
import { generateJoinToken } from '../../../../../manager/access/ca/index.ts';
import { firstManagerNode } from '../../../../../manager/cluster/settings/setup.ts';
import {
  chooseBackups,
  type Listing,
} from '../../../../../manager/data/recovery/choose-backups.ts';
import { forkState } from '../../../../../manager/data/recovery/fork-state.ts';
import { planRecovery } from '../../../../../manager/data/recovery/plan.ts';
import { usedImages } from '../../../../../manager/data/recovery/used-images.ts';
import { newTables } from '../../../../../manager/store/table.ts';
import { CommittedView } from '../../../../../manager/store/views.ts';
import { volumeAffinity } from '../../../../../manager/workloads/scheduler/volume-affinity.ts';
import { BackupTarget, TargetCredentials } from '../../../../../proto/gen/swarm/backups.ts';
import { Cluster, Node, Service, Task } from '../../../../../proto/gen/swarm/objects.ts';
import { Mount_MountType as MountType } from '../../../../../proto/gen/swarm/specs.ts';
import { NodeState, TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { volumeRecord } from '../../health/findings/volume-record.ts';

export const STATE_AT = 100;
export const NOW = 1_000;

export function backup(
  volume: string,
  at: number,
  fields: Partial<StoredBackup> = {},
): StoredBackup {
  const tags = { clusterId: 'old', snapshotId: `s${at}`, volume, stack: '', group: [volume] };
  return { ...tags, id: `${volume}@${at}`, takenAtMs: at, bytes: 1, ...fields };
}

/** The state of cluster `old`, with the node `alpha` and the targets `offsite` and `second`. */
export class LostWorld {
  readonly tables = newTables();
  readonly tx = new CommittedView(this.tables);

  constructor() {
    const { cluster, node, backupTarget } = this.tables;
    const joinTokens = { worker: generateJoinToken(Buffer.alloc(32, 1), random) };
    cluster.set(Cluster.fromPartial({ id: 'old', rootCa: { joinTokens } }));
    const spec = { annotations: { labels: { disk: 'ssd' } } };
    node.set(Node.fromPartial({ id: 'a', spec, description: { hostname: 'alpha' } }));
    for (const name of ['offsite', 'second']) {
      const spec = { annotations: { name }, address: `/${name}`, cluster: { schedule: '@daily' } };
      backupTarget.set(BackupTarget.fromPartial({ id: name, spec }));
    }
  }

  get cluster(): Cluster {
    return [...this.tx.all('cluster')][0]!;
  }

  /** A service with one running task of the same ID, which owns these volumes. */
  service(
    name: string,
    volumes: string[],
    { constraints = [] as string[], pins = true, isGlobal = false, policy = '' } = {},
  ): void {
    const mounts = volumes.map((source) => ({
      type: source.startsWith('/') ? MountType.BIND : MountType.VOLUME,
      volumeOptions: policy ? { labels: { 'swarm.volume.policy': policy } } : undefined,
      source,
      target: `/${source}`,
    }));
    const runtime = { $case: 'container' as const, container: { image: name, mounts } };
    const mode = isGlobal
      ? ({ $case: 'global', global: {} } as const)
      : ({ $case: 'replicated', replicated: { replicas: 1 } } as const);
    const spec = { annotations: { name }, mode, task: { runtime, placement: { constraints } } };
    this.tables.service.set(Service.fromPartial({ id: name, spec, pinsByDefault: pins }));
    this.task(name, { id: name });
    const owners = isGlobal || policy === 'any' ? [] : [{ service: name, slot: 1 }];
    for (const volume of volumes) this.tables.claim.set(volumeRecord('a', volume, { owners }));
  }

  /** A node that is ready. */
  node(id: string, hostname: string): void {
    const description = { hostname, featureLevel: FEATURE_LEVEL, engine: { engineVersion: '1' } };
    this.tables.node.set(Node.fromPartial({ id, description, status: { state: NodeState.READY } }));
  }

  /** Changes the record of `data` on `alpha`. */
  record(fields: Parameters<typeof volumeRecord>[2]): void {
    const { owners } = this.tx.get('claim', 'a/data')!;
    this.tables.claim.set(volumeRecord('a', 'data', { owners, ...fields }));
  }

  task(serviceId: string, fields: Parameters<typeof Task.fromPartial>[0]): void {
    const { task: spec, annotations: serviceAnnotations } = this.tx.get('service', serviceId)!
      .spec!;
    const running = { desiredState: TaskState.RUNNING, status: { state: TaskState.RUNNING } };
    const task = { serviceId, serviceAnnotations, spec, slot: 1, nodeId: 'a', ...running };
    this.tables.task.set(Task.fromPartial({ ...task, ...fields }));
  }

  recover(
    backups: StoredBackup[],
    {
      second = {} as Partial<Listing>,
      isRehearsal = false,
      clusterId = 'new',
      acceptsLoss = false,
    } = {},
  ): StatePlan {
    const listings = [
      { target: 'offsite', backups },
      { target: 'second', backups: [], ...second },
    ];
    const credentials = TargetCredentials.fromPartial({ region: 'given' });
    const fork = {
      ...{ random, now: new Date(NOW), cluster: this.cluster, clusterId, listings, isRehearsal },
      minNodes: 1,
      acceptsLoss,
      node: firstManagerNode('n', '', undefined),
      target: { name: 'offsite', address: '/moved', credentials },
      volumes: chooseBackups(this.tx, listings, STATE_AT),
    };
    const steps = usedImages(this.tx);
    let step = steps.next();
    while (!step.done) step = steps.next();
    const images = step.value;
    const plan = planRecovery(this.tx, fork, images);
    Array.from(forkState(this.tables, fork));
    return plan;
  }

  /** Each run's target and backups. */
  runs(): string[] {
    return Array.from(this.tx.all('backupRun'), ({ target, volumes }) =>
      [target, ...volumes.map(({ backupId }) => backupId).sort()].join(' '),
    ).sort();
  }

  obstacle(taskId: string): string {
    return volumeAffinity(this.tx, this.tx.get('task', taskId)!).obstacle ?? '';
  }
}
