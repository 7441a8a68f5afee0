import { errorMessage, SwarmError } from '../../../common/base/errors.ts';
import { type Random, randomInt } from '../../../common/base/random.ts';
import { isStale } from '../../../common/data/volume-stamp.ts';
import { nodeName } from '../../../manager/model/nodes/node-name.ts';
import { claimId } from '../../../manager/model/volumes/claims.ts';
import { narrow } from '../../../manager/model/volumes/copy-state.ts';
import { hasWriter, locateVolumes } from '../../../manager/model/volumes/locate-volume.ts';
import type { ReadTx } from '../../../manager/store/types.ts';
import type { Task, VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { type VolumeServiceInit, volumeService } from '../../unit/manager/store/volume-service.ts';
import { VolumeOracle } from '../checks/volume-oracle.ts';
import type { World } from '../world/world.ts';
import type { ManagerLife } from './manager-life.ts';
import type { SimCluster } from './sim-cluster.ts';

const PAUSE_MS = [300, 4_000] as const;
const SERVICES_MAX = 2;

/** Their names recur, so that a removed service comes back. `ServiceClients` scales and updates them. */
const SERVICES: readonly (VolumeServiceInit & { readonly name: string })[] = [
  { name: 'pin-slots', volumes: ['data-{{.Task.Slot}}'], replicas: 2 },
  { name: 'pin-label', volumes: ['shared'], policy: 'pin' },
  // Pinned only while it has one replica.
  { name: 'default', volumes: ['shared'] },
];

/** Users who create services with local volumes, and release and remove those volumes. */
export class VolumeClients {
  readonly #world: World;
  readonly #cluster: SimCluster;
  readonly #random: Random;
  readonly #oracle = new VolumeOracle((service) => service.startsWith('pin-'));
  #stopped = false;

  constructor({ world, cluster }: { readonly world: World; readonly cluster: SimCluster }) {
    this.#world = world;
    this.#cluster = cluster;
    this.#random = world.random();
  }

  start(): void {
    this.#cluster.storeOracle.onCommit((tx, changes) => this.#oracle.onCommit(tx, changes));
    for (const { name, engine } of this.#cluster.workers) {
      engine.volumes.onAccess((start) => {
        try {
          this.#oracle.onStart(name, start);
        } catch (error) {
          // The agent would report it as a task failure.
          this.#world.fail(error);
        }
      });
    }
    this.#actAndRepeat();
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Gives up the data that no task can reach any more. To be repeated until the services converge. */
  releaseLost(lost: ReadonlySet<unknown>): void {
    const life = this.#cluster.leader()?.life;
    if (!life) return;
    for (const claim of life.store.view((tx) => [...tx.all('claim')])) {
      if (claim.owners.length === 0 && (claim.isReleased || !claim.stamp)) continue;
      const worker = this.#cluster.workers.find(({ name }) => name === claim.nodeId);
      if (lost.has(worker) || !worker?.engine.volumes.contents.has(claim.volume)) {
        this.#release(life, claim);
      }
    }
    for (const { name: nodeId } of this.#cluster.workers.filter((worker) => lost.has(worker))) {
      if (!life.store.view((tx) => awaitsReportOf(tx, nodeId))) continue;
      const request = life.manager?.control.removeNode({ nodeId, force: true });
      this.#log(life, `node rm ${nodeId}`, request);
    }
  }

  /** Chooses a copy for the slots that wait among several. To be repeated like `releaseLost`. */
  adoptWanted(): void {
    const life = this.#cluster.leader()?.life;
    const chosen = life?.store.view(copyToAdopt);
    if (!life || !chosen) return;
    const { id, volume, nodeId } = chosen;
    this.#log(life, `adopt ${id}`, life.manager?.control.adoptVolume({ volume, nodeId }));
  }

  /** A stale copy keeps tasks off its node, which may be the only one left. To be repeated too. */
  removeStale(): void {
    for (const { engine } of this.#cluster.workers.filter(({ running }) => running)) {
      const { disk } = engine.volumes;
      for (const { name, stamp } of disk.stamps.inventory()) {
        if (!stamp || !isStale(stamp) || engine.volumes.isMounted(name)) continue;
        const [user] = disk.users(name);
        if (user) void engine.volumes.api().remove(user, { force: false, volumes: false });
        else void disk.remove(name, false);
      }
    }
  }

  #actAndRepeat(): void {
    if (this.#stopped) return;
    const life = this.#cluster.leader()?.life;
    const dice = this.#random.float();
    const claim = life && dice < 0.15 ? this.#pick(ownedClaims(life)) : undefined;
    if (life && claim) this.#release(life, claim);
    else if (dice > 0.75) this.#removeVolume();
    else if (life) this.#createService(life);
    this.#world.schedule(randomInt(this.#random, ...PAUSE_MS), () => this.#actAndRepeat());
  }

  #createService(life: ManagerLife): void {
    const absent = SERVICES.filter(({ name }) =>
      life.store.view((tx) => tx.find('service', { name }).length === 0),
    );
    const init = this.#pick(absent);
    if (!init || SERVICES.length - absent.length >= SERVICES_MAX) return;
    const spec = volumeService({ ...init, startsFirst: this.#random.float() < 0.3 });
    const request = life.manager?.control.createService({
      spec: { ...spec, rollback: spec.update },
    });
    this.#log(life, `create ${init.name}`, request);
  }

  #release(life: ManagerLife, { id, volume, nodeId }: VolumeClaim): void {
    this.#oracle.onRelease(id);
    this.#log(life, `release ${id}`, life.manager?.control.releaseVolume({ volume, nodeId }));
  }

  #removeVolume(): void {
    const worker = this.#pick(this.#cluster.workers.filter(({ running }) => running));
    if (!worker) return;
    const { volumes } = worker.engine;
    const unused = [...volumes.contents].filter(([name]) => volumes.disk.users(name).length === 0);
    const [volume, writers = []] = this.#pick(unused) ?? [];
    if (!volume) return;
    void volumes.disk.remove(volume, false);
    this.#oracle.onRemoval(claimId(worker.name, volume), writers);
    this.#world.log('user', 'volume', `rm ${worker.name}/${volume}`);
  }

  #log(life: ManagerLife, what: string, request: Promise<unknown> | undefined): void {
    const log = (outcome: string) => this.#world.log('user', 'volume', `${what}: ${outcome}`);
    request?.then(
      () => log('ok'),
      (error) => {
        log(errorMessage(error));
        if (!(error instanceof SwarmError) && life.consensus) this.#world.fail(error);
      },
    );
  }

  #pick<T>(from: readonly T[]): T | undefined {
    return from[randomInt(this.#random, 0, from.length - 1)];
  }
}

/** Prefers a copy that has a writer, whose adoption takes no other slot away from its data. */
function copyToAdopt(tx: ReadTx): VolumeClaim | undefined {
  const { location } =
    tx
      .find('task', { nodeId: '' })
      .filter(({ desiredState }) => desiredState <= TaskState.RUNNING)
      .flatMap((task) => locateVolumes(tx, task))
      .find(({ location }) => location.kind === 'blocked' && location.copies.length > 1) ?? {};
  return narrow(location?.copies ?? [], (claim) => hasWriter(tx, claim))[0];
}

function ownedClaims({ store }: ManagerLife): VolumeClaim[] {
  return store.view((tx) => [...tx.all('claim')].filter(({ owners }) => owners.length > 0));
}

/** Whether a task waits for the volumes of a node that is down. `why` then advises to remove it. */
function awaitsReportOf(tx: ReadTx, nodeId: string): boolean {
  const problem = `may be on ${nodeName(tx, nodeId)}, which has not reported its volumes and is down`;
  const isWaiting = ({ desiredState, nodeId, status }: Task) =>
    !nodeId && desiredState <= TaskState.RUNNING && status?.err.includes(problem);
  return tx.get('node', nodeId) !== undefined && [...tx.all('task')].some(isWaiting);
}
