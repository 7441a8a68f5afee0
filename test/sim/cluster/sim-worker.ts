import { ChannelCredentials, type Metadata } from '@grpc/grpc-js';
import { FEATURE_LEVEL, VERSION } from '../../../common/base/version.ts';
import { silentLogger } from '../../../common/log/logger.ts';
import { claimsForwarding, setCaller } from '../../../manager/access/ca/guard/caller.ts';
import { NodeDescription, NodeRole, type Peer } from '../../../proto/gen/swarm/types.ts';
import type { SwarmNodeApi } from '../../../swarmd/api/index.ts';
import { freeVolume } from '../../../swarmd/api/routes/data/free-volume.ts';
import { Agent } from '../../../worker/agent/agent.ts';
import type { AgentComponents } from '../../../worker/agent/components.ts';
import { grpcDial } from '../../../worker/agent/session/grpc-connection.ts';
import type { TaskDb } from '../../../worker/agent/tasks/task-db.ts';
import { idleNetdriver } from '../../support/idle-netdriver.ts';
import { MemoryTaskDb } from '../../unit/worker/agent/memory-task-db.ts';
import type { SimGrpc } from '../world/grpc.ts';
import { SimProcess } from '../world/sim-process.ts';
import type { World } from '../world/world.ts';
import { SimEngine } from './sim-engine.ts';

export interface SimWorkerComponents {
  readonly world: World;
  readonly grpc: SimGrpc;
  readonly clusterId: () => string;
}

export interface SimWorkerInit {
  readonly name: string;
  readonly clockRate: number;
  readonly managers: readonly string[];
}

/** A worker's host: the real agent over simulated containers. */
export class SimWorker {
  readonly name: string;
  readonly engine: SimEngine;
  readonly #components: SimWorkerComponents;
  readonly #init: SimWorkerInit;
  /** Its name, until it leaves and joins again. */
  nodeId: string;
  isMember = true;
  /** For the agents that start from now on. */
  dataPlane: Pick<AgentComponents, 'netdriver' | 'sampleSources'> = { netdriver: idleNetdriver };
  #db = new MemoryTaskDb();
  #peers: readonly Peer[];
  process: SimProcess | undefined;
  #agent: Agent | undefined;

  constructor(components: SimWorkerComponents, init: SimWorkerInit) {
    this.#components = components;
    this.#init = init;
    this.name = init.name;
    this.nodeId = init.name;
    this.engine = new SimEngine({ random: components.world.random() });
    this.#peers = init.managers.map(peerAt);
  }

  get running(): boolean {
    return this.process !== undefined && !this.process.ended;
  }

  /** The managers that it would ask. */
  get peers(): readonly Peer[] {
    return this.#peers;
  }

  start(): void {
    if (this.running) return;
    const { world, grpc } = this.#components;
    const { name, clockRate } = this.#init;
    grpc.network.setPower(name, true);
    const process = new SimProcess(world, { name, clockRate });
    this.process = process;
    this.#log('start', '');
    const agent = this.isMember ? this.#newAgent(process) : undefined;
    this.#agent = agent;
    process
      .outside(() => this.engine.volumes.disk.reload())
      .then(() => agent?.start())
      .catch((error) => {
        if (!process.ended) world.fail(error);
      });
  }

  /** `swarm leave`: the tasks are removed, and the volumes stay. */
  async leave(): Promise<void> {
    this.#log('leave', this.nodeId);
    await this.#agent?.stop({ leave: true });
    this.#agent = undefined;
    this.isMember = false;
    this.#db = new MemoryTaskDb();
  }

  async join(nodeId: string, managers: readonly string[]): Promise<void> {
    this.#log('join', nodeId);
    this.nodeId = nodeId;
    this.isMember = true;
    this.#peers = managers.map(peerAt);
    this.#agent = this.#newAgent(this.process!);
    await this.#agent.start();
    await this.#agent.ready();
  }

  /** Returns a function that writes the present disk back. A host that has left since then keeps its new identity. */
  image(): () => void {
    const [db, writeEngine] = [this.#db, this.engine.image()];
    const [tasks, statuses] = [new Map(db.tasks), new Map(db.statuses)];
    return () => {
      const isSameNode = this.#db === db;
      writeEngine(isSameNode);
      this.#db.tasks.clear();
      this.#db.statuses.clear();
      if (!isSameNode) return;
      for (const [id, task] of tasks) db.tasks.set(id, task);
      for (const [id, status] of statuses) db.statuses.set(id, status);
    };
  }

  /** `volume prune --all` */
  async pruneVolumes(): Promise<void> {
    const claimed = (await this.#agent?.claimedVolumes()) ?? [];
    await this.engine.volumes.disk.prune({
      all: true,
      selects: ({ name }) => !claimed.includes(name),
    });
    await this.#agent?.flushVolumes();
  }

  /** Resolves once the managers know the stamps. */
  async flushVolumes(): Promise<void> {
    await this.#agent?.flushVolumes();
  }

  /** The first part of `volume rm`: refuses if a service mounts the volume, and removes finished tasks' containers. */
  freeVolume(name: string): Promise<void> {
    const node = {
      engine: this.engine.volumes.api(),
      mountingServices: async (volume: string) => this.#agent?.mountingServices(volume),
      systemInfo: () => ({ hostname: this.name }),
    };
    return freeVolume(node as unknown as SwarmNodeApi, name, false);
  }

  /** The rest of `volume rm`, and all of it under a leader of 0.4.0. */
  async removeVolume(name: string): Promise<void> {
    const { disk } = this.engine.volumes;
    await disk.stamps.checkFiles(name);
    await this.#agent?.flushVolumes();
    await disk.remove(name, false);
    await this.#agent?.flushVolumes();
  }

  /** Ends the daemon in good order; containers run on. */
  async stop(): Promise<void> {
    const { process } = this;
    if (!process || process.ended) return;
    this.#log('stop', '');
    await this.#agent?.stop({ leave: false });
    process.end();
  }

  crash(powerLoss: boolean): void {
    if (!this.running) return;
    this.#log('crash', powerLoss ? 'power' : 'process');
    if (powerLoss) this.#components.grpc.network.setPower(this.name, false);
    this.process?.end();
    if (powerLoss) this.engine.powerOff();
  }

  #newAgent(process: SimProcess): Agent {
    const { clock, random } = process;
    const identify = (metadata: Metadata) => this.#identify(metadata);
    const end = { host: this.name, process, identify };
    return new Agent(
      {
        engine: this.engine.api(process),
        ...this.dataPlane,
        dial: grpcDial(
          () => ChannelCredentials.createInsecure(),
          this.#components.grpc.clientOptions(end),
        ),
        db: this.#dbFor(process),
        clock,
        random,
        logger: silentLogger,
      },
      {
        nodeId: this.nodeId,
        description: NodeDescription.fromPartial({
          hostname: this.name,
          engine: { engineVersion: VERSION },
          featureLevel: FEATURE_LEVEL,
          platform: { architecture: 'x86_64', os: 'linux' },
          resources: { nanoCpus: 4e9, memoryBytes: 8e9 },
        }),
        peers: this.#peers,
        onPeers: (peers) => {
          if (!process.ended) this.#peers = peers;
        },
      },
    );
  }

  /** Each write is durable at once. */
  #dbFor(process: SimProcess): TaskDb {
    const db = this.#db;
    return {
      load: () => process.outside(() => db.load()),
      putTask: (task) => process.outside(() => db.putTask(task)),
      putStatus: (taskId, status) => process.outside(() => db.putStatus(taskId, status)),
      remove: (taskId) => process.outside(() => db.remove(taskId)),
      close: () => process.outside(() => db.close()),
    };
  }

  #identify(metadata: Metadata): void {
    if (claimsForwarding(metadata)) return;
    const role = NodeRole.WORKER;
    setCaller(metadata, {
      nodeId: this.nodeId,
      role,
      clusterId: this.#components.clusterId(),
      addr: '10.9.0.1',
    });
  }

  #log(kind: string, details: string): void {
    this.#components.world.log(this.name, kind, details);
  }
}

function peerAt(addr: string): Peer {
  return { nodeId: addr.split(':')[0]!, addr };
}
