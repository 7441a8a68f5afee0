import { SwarmError } from '../../../common/base/errors.ts';
import { inspectHomes } from '../../../manager/index.ts';
import { withReplicas } from '../../../manager/model/services/autoscale.ts';
import { mountsIn, nameOf } from '../../../manager/model/specs/specs.ts';
import { manyWriterMounts } from '../../../manager/model/volumes/local-volumes.ts';
import { resolveClaim } from '../../../manager/model/volumes/resolve-claim.ts';
import { isUnfinished } from '../../../manager/model/volumes/restores.ts';
import type { ControlApi } from '../../../manager/server/operations.ts';
import type { ReadTx } from '../../../manager/store/types.ts';
import { AutoscalePolicy } from '../../../proto/gen/swarm/autoscale.ts';
import {
  CreateOneOffRequest,
  DrainNodeRequest,
  MoveVolumeRequest,
  RebalanceRequest,
  UpdateServiceRequest_Rollback as Rollback,
  RollbackStackRequest,
} from '../../../proto/gen/swarm/control.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability, type ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { restore, type SimBackup, takeBackup } from '../cluster/sim-backup.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import { recoverCluster } from '../cluster/sim-disaster.ts';
import type { SimManager } from '../cluster/sim-manager.ts';
import type { SimWorker } from '../cluster/sim-worker.ts';
import { Violation } from '../world/world.ts';
import type { BeginAccess, Copy, Driver, ServiceState } from './driver.ts';
import { SimArchives } from './sim-archives.ts';
import { checkManualBackups, removeKept } from './sim-cleanup.ts';
import { SimContainers } from './sim-containers.ts';
import { SimDisks } from './sim-disks.ts';
import { checkRestores, requestOnTarget, TARGET } from './sim-restores.ts';
import { deployRequest, serviceSpec, updateConfig } from './sim-specs.ts';
import { stackDown } from './sim-stack-down.ts';
import { lingeringStandbys, unprotectedVolumes } from './sim-standby-checks.ts';
import { type Operation, STACK, type StackFile } from './steps.ts';
import { groupOf, WEB } from './workloads.ts';

const TIMEOUT_MS = 120_000;
const STANDBY_LABELS = { 'swarm.volume.standby': '3s' };

/** Drives real managers and agents on virtual time. */
export class SimDriver implements Driver {
  readonly #cluster: SimCluster;
  readonly #containers: SimContainers;
  readonly #disks: SimDisks;
  readonly #archives: SimArchives;
  readonly #retainedByCount = new Set<string>();
  #confirmed: readonly Copy[] = [];
  #recoveryPlan: readonly string[] = [];
  #backup: SimBackup | undefined;

  constructor(cluster: SimCluster, begin: BeginAccess) {
    this.#cluster = cluster;
    this.#containers = new SimContainers(cluster, begin);
    this.#disks = new SimDisks(cluster);
    this.#archives = new SimArchives(cluster);
    checkRestores(cluster);
    checkManualBackups(cluster, this.#retainedByCount);
  }

  async perform(operation: Operation): Promise<string | undefined> {
    // No time passes in a mishap, so that the oracle knows exactly what it has destroyed.
    if (operation.kind === 'empty')
      return void this.#disks.empty(this.#worker(operation.host), operation.volume);
    if (operation.kind === 'rewind') return void this.#disks.rewind(this.#worker(operation.host));
    await this.#untilLeader();
    let outcome: { readonly error?: unknown } | undefined;
    this.#request(operation).then(
      () => (outcome = {}),
      (error) => (outcome = { error }),
    );
    await this.#until(`the response to ${operation.kind}`, () => outcome !== undefined);
    const error = outcome?.error;
    if (error instanceof SwarmError) return `${error.message} ${error.hint ?? ''}`.trim();
    if (error) throw error;
    return undefined;
  }

  pass(ms: number): Promise<void> {
    return this.#cluster.world.run(ms);
  }

  async copies(): Promise<Copy[]> {
    return this.#disks.copies();
  }

  recoveryPlan(): readonly string[] {
    return this.#recoveryPlan;
  }

  confirmed(): readonly Copy[] {
    return this.#confirmed;
  }

  async services(): Promise<ServiceState[]> {
    await this.#untilLeader();
    return this.#view((tx) =>
      [...tx.all('service')]
        .filter(({ oneOff, spec }) => !oneOff && mountsIn(spec?.task).length > 0)
        .map(({ id, spec }) => ({
          name: spec?.annotations?.name ?? '',
          replicas: spec?.mode?.$case === 'replicated' ? spec.mode.replicated.replicas : 1,
          reasons: reasonsOf(tx, id).join('; '),
        })),
    );
  }

  async unprotected(): Promise<string[]> {
    await this.#untilLeader();
    return this.#view((tx) => unprotectedVolumes(this.#cluster, tx));
  }

  async lingering(): Promise<string[]> {
    await this.#untilLeader();
    return this.#view(lingeringStandbys);
  }

  async unfinishedRuns(): Promise<string[]> {
    await this.#untilLeader();
    const runs = this.#view((tx) => [...tx.all('backupRun')]).filter(isUnfinished);
    return runs.map(({ id, error }) => `run ${id} has not ended: ${error}`);
  }

  async #request(operation: Operation): Promise<unknown> {
    if ('host' in operation) return this.#requestFor(this.#worker(operation.host), operation);
    const control = this.#control;
    switch (operation.kind) {
      case 'deploy':
      case 'rename':
        return this.#deploy(operation.file, operation.prune);
      case 'rollback':
        return control.rollbackStack(RollbackStackRequest.fromPartial({ name: STACK }));
      case 'remove-stack':
        return control.removeStack({ name: STACK });
      case 'create':
        return control.createService({ spec: serviceSpec(operation.workload) });
      case 'remove':
        return control.removeService({ id: this.#service(operation.service).id });
      case 'cron-run':
        return control.runJob({ serviceId: this.#service(operation.service).id });
      case 'promote-canary':
        return control.promoteService({ serviceId: this.#service(operation.service).id });
      case 'scale':
        if (operation.replicas > 1) this.#requireOneCopy(operation.service);
        return this.#update(operation.service, () => ({
          mode: { $case: 'replicated', replicated: { replicas: operation.replicas } },
        }));
      case 'update':
        return this.#update(operation.service, ({ task }) => ({
          task: task && { ...task, forceUpdate: task.forceUpdate + 1 },
          update: updateConfig(operation.order),
        }));
      case 'rebalance':
        return control.rebalanceServices(RebalanceRequest.fromPartial({}));
      case 'remove-old-nodes':
        return this.#removeOldNodes();
      case 'release':
        return control.releaseVolume(this.#view((tx) => resolveClaim(tx, operation.copy)));
      case 'standby':
        return control.updateVolumePolicies({ ...operation, labels: STANDBY_LABELS, remove: [] });
      case 'no-standby':
        return control.updateVolumePolicies({ ...operation, labels: {}, remove: ['standby'] });
      case 'promote':
        return this.#promote(operation.volume);
      case 'down':
        return stackDown(this.#cluster);
      case 'remove-kept':
        this.#confirmed = await removeKept(this.#cluster);
        return undefined;
      case 'disaster':
        return this.#recoverCluster();
      case 'stop':
        return control.stopService({ serviceId: this.#service(operation.service).id });
      case 'start':
        return control.startService({ serviceId: this.#service(operation.service).id });
      case 'sleep':
        return this.#sleep(operation.service);
      case 'run':
        return control.createOneOff(
          CreateOneOffRequest.fromPartial({
            serviceId: this.#service(operation.service).id,
            args: operation.command === 'own' ? [] : ['migrate'],
            env: [`JOB=${operation.job}`],
            isDetached: true,
            removesOnExit: true,
          }),
        );
      case 'backup-policy':
        if (operation.keep !== 'daily')
          for (const volume of groupOf(operation.volume)) this.#retainedByCount.add(volume);
        return requestOnTarget(control, operation);
      case 'back-up-volume':
      case 'restore-volume':
        return requestOnTarget(control, operation);
      case 'failover':
        return this.#failOver(this.#leader);
      case 'backup':
        this.#backup = await takeBackup(this.#leader);
        return undefined;
      case 'recover':
        return restore(this.#cluster, this.#backup as SimBackup);
      default:
        return this.#containers.applyToAll(operation.kind);
    }
  }

  async #requestFor(worker: SimWorker, operation: Extract<Operation, { host: string }>) {
    const { nodeId } = worker;
    switch (operation.kind) {
      case 'move': {
        const nodes = { fromNodeId: nodeId, toNodeId: this.#worker(operation.to).nodeId };
        const request = MoveVolumeRequest.fromPartial({ volume: operation.volume, ...nodes });
        return this.#control.moveVolume(request);
      }
      case 'drain':
        return this.#control.drainNode(
          DrainNodeRequest.fromPartial({ nodeId, moveVolumes: operation.movesVolumes }),
        );
      case 'pause':
        return this.#setAvailability(nodeId, NodeSpec_Availability.PAUSE);
      case 'activate':
        return this.#setAvailability(nodeId, NodeSpec_Availability.ACTIVE);
      case 'power-off':
        return worker.crash(true);
      case 'power-on':
        return worker.start();
      case 'leave':
        await worker.leave();
        return operation.removesNode && this.#control.removeNode({ nodeId, force: true });
      case 'join':
        return this.#cluster.rejoin(worker);
      case 'adopt':
        return this.#control.adoptVolume({ volume: operation.volume, nodeId });
      case 'image':
        return this.#disks.takeImage(worker);
      case 'export':
        return this.#archives.export(worker, operation.volume);
      case 'import':
        return this.#archives.import(worker, operation.volume);
      case 'prune':
        return worker.pruneVolumes();
      case 'remove-volume':
        if (operation.checksSpecs) await worker.freeVolume(operation.volume);
        return worker.removeVolume(operation.volume);
      case 'container':
        return this.#containers.command(worker, operation);
      case 'run-container':
        return this.#containers.run(worker, operation.volume);
    }
  }

  async #deploy(file: StackFile, prune: boolean): Promise<void> {
    const { warnings } = await this.#control.deployStack(deployRequest(file, prune));
    for (const warning of warnings) this.#cluster.world.log('user', 'warning', warning);
  }

  async #removeOldNodes(): Promise<void> {
    const { managers, workers } = this.#cluster;
    const current = [...managers.map(({ name }) => name), ...workers.map(({ nodeId }) => nodeId)];
    for (const { id } of this.#view((tx) => [...tx.all('node')])) {
      if (!current.includes(id)) await this.#control.removeNode({ nodeId: id, force: true });
    }
  }

  /** As the daemon's route does. */
  async #promote(volume: string): Promise<unknown> {
    const copier = this.#cluster.standbys.copierFor(this.#leader.life!.process);
    const { signal } = new AbortController();
    await inspectHomes(async (read) => this.#view(read), copier, volume, signal);
    return this.#control.promoteVolume({ volume });
  }

  async #recoverCluster(): Promise<void> {
    this.#disks.replaceAll();
    const plan = await recoverCluster(this.#cluster, this.#backup as SimBackup, TARGET);
    this.#recoveryPlan = [...plan.Volumes, ...plan.LostVolumes].map(({ Name }) =>
      Name.replace(/^[^/]+\//, ''),
    );
  }

  /** Writes what the autoscaler does for an idle service, since no entry node reports requests here. */
  async #sleep(name: string): Promise<void> {
    const { id } = this.#service(name);
    await this.#leader.life!.store.update((tx) => {
      const service = tx.get('service', id);
      if (!service?.spec || service.stopped) return;
      const autoscale = AutoscalePolicy.fromPartial({ min: 0, max: 1, idleMs: 1_000 });
      tx.update('service', { ...service, spec: withReplicas({ ...service.spec, autoscale }, 0) });
    });
  }

  /** Without the label, further replicas get copies of their own, which the oracle does not expect of `WEB`. */
  #requireOneCopy(name: string): void {
    if (name !== WEB.name || manyWriterMounts(this.#service(name).spec?.task).length > 0) return;
    throw new SwarmError('SWM_FAILED_PRECONDITION', 'the user scales it only with many writers');
  }

  #failOver(leader: SimManager): void {
    leader.crash(false);
    leader.start();
  }

  #update(name: string, change: (spec: ServiceSpec) => Partial<ServiceSpec>): Promise<unknown> {
    const { id, meta, spec } = this.#service(name);
    const changed = { ...spec!, ...change(spec!) };
    return this.#control.updateService({
      serviceId: id,
      version: meta?.version,
      spec: changed,
      rollback: Rollback.NONE,
    });
  }

  #setAvailability(id: string, availability: NodeSpec_Availability): Promise<unknown> {
    const { spec, meta } = this.#view((tx) => tx.get('node', id)) ?? {};
    if (!spec) throw new SwarmError('SWM_NOT_FOUND', 'no such node');
    return this.#control.updateNode({
      nodeId: id,
      version: meta?.version,
      spec: { ...spec, availability },
    });
  }

  #service(name: string): Service {
    const [service] = this.#view((tx) => tx.find('service', { name }));
    if (service) return service;
    throw new SwarmError('SWM_NOT_FOUND', 'no such service');
  }

  #worker(host: string): SimWorker {
    return this.#cluster.workers.find(({ name }) => name === host) as SimWorker;
  }

  get #leader(): SimManager {
    return this.#cluster.leader() as SimManager;
  }

  get #control(): ControlApi {
    return this.#leader.life!.manager!.control;
  }

  #view<T>(read: (tx: ReadTx) => T): T {
    return this.#leader.life!.store.view(read);
  }

  #untilLeader(): Promise<void> {
    return this.#until('a leader', () => this.#cluster.leader()?.life?.ready === true);
  }

  async #until(what: string, condition: () => boolean): Promise<void> {
    if (await this.#cluster.world.until(condition, TIMEOUT_MS)) return;
    throw new Violation(`timed out waiting for ${what}`);
  }
}

/** A task may wait for a one-off job, which waits in turn. */
function reasonsOf(tx: ReadTx, serviceId: string): string[] {
  const errors = (id: string) =>
    tx
      .find('task', { serviceId: id })
      .filter(({ desiredState }) => desiredState <= TaskState.COMPLETE)
      .flatMap(({ status }) => status?.err || []);
  const own = errors(serviceId);
  const jobs = [...tx.all('service')].filter(
    ({ oneOff, spec }) => oneOff && own.some((error) => error.includes(nameOf(spec))),
  );
  return [...own, ...jobs.flatMap(({ id }) => errors(id))];
}
