import type { Duplex } from 'node:stream';
import type { Timer } from '../../common/async/clock.ts';
import type { Pacing } from '../../common/async/time-slices.ts';
import { errorMessage, forbidden, SwarmError } from '../../common/base/errors.ts';
import type { Random } from '../../common/base/random.ts';
import { originalIn } from '../../common/cluster/cloned-node.ts';
import type { Logger } from '../../common/log/logger.ts';
import { privateKeyOf } from '../../common/system/crypto/ed25519.ts';
import { peerIdOf, proveGossipIdentity } from '../../common/system/crypto/gossip-identity.ts';
import type {
  AcceptApiTunnel,
  AcmeNetwork,
  DataPorts,
  KeyFile,
  Manager,
  ManagerMode,
  SecurityConfig,
  SendProbe,
} from '../../manager/index.ts';
import {
  AddressChanges,
  type ManagerTunnels,
  type MemberLinks,
  type NetDriverApi,
} from '../../netdriver/index.ts';
import { IssuanceState, type NodeDescription, NodeRole } from '../../proto/gen/swarm/types.ts';
import {
  Agent,
  type AgentApi,
  type EngineApi,
  grpcDial,
  LevelTaskDb,
  nodeSampleSources,
  type SessionState,
} from '../../worker/index.ts';
import type { SystemInfo } from '../api/node-api.ts';
import {
  dialable,
  hostOf,
  joinHostPort,
  splitHostPort,
  type TcpListener,
} from '../machine/addresses.ts';
import { diskSampler } from '../machine/disk-state.ts';
import { listInterfaces } from '../machine/interfaces.ts';
import { checkWallClock } from '../machine/wall-clock-check.ts';
import { AddressWatch } from './addresses/address-watch.ts';
import { refuseClone, type TakeoverTimer } from './addresses/clone-state.ts';
import { connectionProblem } from './addresses/connection-problem.ts';
import { Discovery } from './addresses/discovery.ts';
import { extendSession } from './addresses/extend-session.ts';
import { certificateProblem, REJOIN_HINT } from './certificate-problem.ts';
import { KnownMembers } from './known-members.ts';
import { ManagerSupervisor } from './manager-supervisor.ts';
import { describeNode } from './node-description.ts';
import { gossipKey, type NodeRecord, swarmDir, tasksDir, writeNodeRecord } from './node-files.ts';
import { movedFrom } from './relocation.ts';
import { dialApiTunnel, dialGossipTunnel } from './tunnels.ts';
import { WorkQueue } from './work-queue.ts';

const DESCRIPTION_DEBOUNCE_MS = 500;
/** Until then managers are waited for: what this node remembers may be old. */
const RECALL_AFTER_MS = 2_000;

export interface MembershipComponents extends Pacing {
  readonly random: Random;
  readonly logger: Logger;
  readonly engine: EngineApi;
  readonly netdriver: NetDriverApi;
  readonly tunnels?: ManagerTunnels;
  readonly links?: MemberLinks;
  /** Those of the daemon's options. */
  readonly listeners?: readonly TcpListener[];
  readonly acceptApiTunnel?: AcceptApiTunnel;
  /** Labels and resources may change while the daemon runs. */
  readonly systemInfo: () => SystemInfo;
  /** For metrics, see `ManagerComponents`. */
  readonly onProposed?: ((ms: number) => void) | undefined;
  readonly dataPorts?: DataPorts;
  readonly acmeNetwork?: AcmeNetwork | undefined;
  readonly sendProbe?: SendProbe | undefined;
}

export interface MembershipInit {
  readonly stateDir: string;
  readonly gossipPort: number;
  readonly record: NodeRecord;
  readonly securityConfig: SecurityConfig;
  /** How the manager starts, if this node is one. */
  readonly managerMode: ManagerMode;
  /** Of the manager that this node was before, if it was one. */
  readonly keys?: KeyFile | undefined;
  /** Called after the manager came or went, or the managers known changed. */
  readonly onChange: () => void;
  /** Asks for a restart with another record. Ignored during another change, so callers repeat it. */
  readonly restart: (membership: Membership, record: NodeRecord) => void;
  /** Shared by a clone's start attempts. */
  readonly takeover: TakeoverTimer;
}

/**
 * One node's life in one swarm: certificate, gossip, agent, and the keeper of the manager that it has
 * while the certificate's role says so.
 */
export class Membership {
  readonly #components: MembershipComponents;
  readonly #init: MembershipInit;
  readonly securityConfig: SecurityConfig;
  readonly #supervisor: ManagerSupervisor;
  /** What the managers say of this node is applied one after the other. */
  readonly #queue: WorkQueue;
  readonly #members: KnownMembers;
  readonly #addressWatch: AddressWatch;
  #discovery: Discovery | undefined;
  #recalling: Timer | undefined;
  #validityCheck: Timer | undefined;
  #record: NodeRecord;
  #agent: AgentApi | undefined;
  #unsubscribe: (() => void)[] = [];
  #refusal = '';
  /** Aborted by the first refusal, with its reason. */
  readonly #refused = new AbortController();
  #describing: Timer | undefined;
  /** Of the key that this node gossips with. */
  #seed: Uint8Array = new Uint8Array();

  constructor(components: MembershipComponents, init: MembershipInit) {
    this.#components = components;
    this.#init = init;
    this.#record = init.record;
    this.securityConfig = init.securityConfig;
    this.#queue = new WorkQueue(components);
    this.#members = new KnownMembers(init);
    this.#addressWatch = new AddressWatch({
      clock: components.clock,
      interfaces: listInterfaces,
      changes: new AddressChanges(),
      record: () => this.#record,
      onMoved: (record) => init.restart(this, movedFrom(this.#record, record)),
    });
    const { clock, random, logger, netdriver: gossip, yieldTurn, onProposed } = components;
    const { securityConfig, keys, onChange } = init;
    const acceptGossipTunnel = components.tunnels?.accept.bind(components.tunnels);
    this.#supervisor = new ManagerSupervisor(
      {
        clock,
        random,
        logger,
        gossip,
        acceptGossipTunnel,
        acceptApiTunnel: components.acceptApiTunnel,
        yieldTurn,
        onProposed,
        ...components.dataPorts,
        acmeNetwork: components.acmeNetwork,
        sendProbe: components.sendProbe,
        securityConfig,
      },
      { stateDir: swarmDir(init.stateDir), record: () => this.#record, keys, onChange },
    );
  }

  get nodeId(): string {
    return this.securityConfig.identity.nodeId;
  }

  get role(): NodeRole {
    return this.securityConfig.identity.role;
  }

  get manager(): Manager | undefined {
    return this.#supervisor.manager;
  }

  /** What a restart of the manager needs; undefined while it is not locked. */
  get unlockKey(): Uint8Array | undefined {
    return this.#supervisor.unlockKey;
  }

  get record(): NodeRecord {
    return this.#record;
  }

  get agent(): AgentApi | undefined {
    return this.#agent;
  }

  get session(): SessionState | undefined {
    return this.#agent?.session;
  }

  /** Where managers can be asked: the own one first, which may not be reached where it advertises. */
  get managers(): readonly string[] {
    const { listenAddr } = this.#record;
    const managers = [this.#agent?.suggestedManager ?? [], this.#record.managers].flat();
    return this.manager ? [dialable(listenAddr), ...managers] : managers;
  }

  /** Why managers and this node do not come together, or its manager not up; '' while all is well. */
  get problem(): string {
    return this.#refusal || this.#certificateProblem() || this.#supervisor.problem;
  }

  /** Why the managers refuse this node; '' if they do not. */
  get refusal(): string {
    return this.#refusal;
  }

  /** Why this node and the others cannot reach each other; '' if they can. */
  get connectionProblem(): string {
    return connectionProblem(this.securityConfig, {
      lostAddr: this.#addressWatch.isLost ? hostOf(this.#record.advertiseAddr) : '',
      lastError: this.#agent?.connectionError ?? '',
    });
  }

  /**
   * Starts everything; resolves without waiting for the first session. `sessionId` is that of a running
   * node whose address has changed. Throws SWM_CONFLICT on a clone.
   */
  async start(sessionId?: string): Promise<void> {
    const { clock, engine, logger, random } = this.#components;
    const err = this.#certificateProblem();
    if (err) logger.warn({ err }, 'invalid node certificate: cannot connect until it is renewed');
    this.#seed = await gossipKey(this.#init.stateDir, () => random.bytes(32));
    this.#discovery = await this.#createDiscovery();
    await this.#refuseClone({ isBooting: sessionId === undefined });
    if (sessionId) extendSession(clock, this, sessionId);
    this.#components.netdriver.onEspNonce(() => this.refreshDescription());
    this.#components.netdriver.onHostChange(() => this.refreshDescription());
    this.#components.tunnels?.dialWith((nodeId, signal) => this.#dialTunnel(nodeId, signal));
    await this.#joinGossip();
    this.#recalling = clock.setTimer(RECALL_AFTER_MS, () => this.#queue.add(() => this.#recall()));
    this.securityConfig.signLocallyWith(() => this.manager);
    await this.securityConfig.start();
    this.#validityCheck = checkWallClock(clock, () => this.securityConfig.renewIfInvalid());
    await this.#supervisor.start(this.#init.managerMode);
    this.#agent = await this.#createAgent(sessionId);
    this.#unsubscribe = [
      this.#agent.onSession((state) => this.#onSession(state)),
      this.securityConfig.onChange(() => this.#onCertificate()),
    ];
    // An expired certificate may have been renewed, with another role, while the manager started.
    if (err) this.#onCertificate();
    await this.#agent.start();
    engine.setSwarmAttacher(this.#agent.attacher);
    if (this.#queue.closed) return;
    this.#addressWatch.start();
    this.#discovery?.start();
  }

  /** Resolves once the managers know this node and it runs what they assign; rejects when they refuse it. */
  async ready(signal: AbortSignal): Promise<void> {
    if (!this.#agent) throw new Error('the membership is not started');
    await this.#agent.ready(AbortSignal.any([signal, this.#refused.signal]));
  }

  dialApiTunnel(addr: string, taskId: string, signal: AbortSignal): Promise<Duplex> {
    const credentials = this.securityConfig.clientCredentials(NodeRole.MANAGER);
    return dialApiTunnel({ addr, taskId }, credentials, signal);
  }

  /** Writes it down, to be taken up by the next start of the daemon. */
  keep(): Promise<void> {
    return this.#queue.run(() => writeNodeRecord(this.#init.stateDir, this.#record));
  }

  /** To be called after what this node tells the managers of itself has changed. */
  refreshDescription(): void {
    // Often several things change one after the other, and each telling is a registration.
    this.#describing?.cancel();
    this.#describing = this.#components.clock.setTimer(DESCRIPTION_DEBOUNCE_MS, () =>
      this.#queue.add(async () => this.#agent?.describe(this.#describe())),
    );
  }

  /** The daemon ends, the membership does not: containers and networks stay as they are. */
  async stop(): Promise<void> {
    await this.#halt();
    await this.#agent?.stop({ leave: false });
    await this.#supervisor.stop();
    await this.securityConfig.stop();
  }

  /** Leaves the swarm. What is on disk is the caller's to remove. */
  async leave(force: boolean): Promise<void> {
    // Or the managers would take this machine's volumes for the original's when it joins.
    if (this.#record.cloneOf) await this.#components.engine.volumes.stamps.disown();
    await this.#supervisor.leaveRaft(force).catch((error: unknown) => {
      if (!force) throw error;
      const details = { err: errorMessage(error) };
      this.#components.logger.warn(
        details,
        'left the swarm without confirmation from the other managers',
      );
    });
    await this.#halt();
    await this.#agent?.stop({ leave: true });
    await this.#supervisor.stop();
    await this.securityConfig.stop();
    await this.#components.netdriver.leaveSwarm();
  }

  async #halt(): Promise<void> {
    for (const unsubscribe of this.#unsubscribe.splice(0)) unsubscribe();
    this.#describing?.cancel();
    this.#recalling?.cancel();
    this.#validityCheck?.cancel();
    this.#addressWatch.stop();
    this.#discovery?.stop();
    this.#components.engine.setSwarmAttacher(undefined);
    await Promise.all([this.#queue.close(), this.#supervisor.close()]);
  }

  async #createDiscovery(): Promise<Discovery | undefined> {
    const { links } = this.#components;
    if (!links) return undefined;
    return new Discovery(
      { ...this.#components, links },
      {
        node: this,
        gossipKey: this.#seed,
        gossipPort: this.#init.gossipPort,
        peers: (await this.#members.load())?.gossipPeers ?? [],
        onSettled: () => this.#queue.add(() => this.#forgetFormerAddr()),
        onOriginal: (cloneOf) => this.#init.restart(this, { ...this.#record, cloneOf }),
        onClones: () => this.refreshDescription(),
      },
    );
  }

  async #refuseClone(options: { readonly isBooting: boolean }): Promise<void> {
    const { managerMode, takeover } = this.#init;
    if (managerMode.type === 'bootstrap' || managerMode.type === 'join') return;
    const findOriginal = async (): Promise<string | undefined> => {
      const original = await this.#discovery?.findOriginal(options);
      if (this.#queue.closed) throw new SwarmError('SWM_UNAVAILABLE', 'the node is stopping');
      return original;
    };
    await refuseClone(
      { ...this.#components, takeover, findOriginal, save: (record) => this.#save(record) },
      { nodeId: this.nodeId, record: this.#record, isManager: this.role === NodeRole.MANAGER },
    );
  }

  async #joinGossip(): Promise<void> {
    const listen = splitHostPort(this.#record.listenAddr, 0)?.host ?? '0.0.0.0';
    await this.#components.netdriver.joinSwarm({
      nodeId: this.nodeId,
      gossipKey: this.#seed,
      gossipListen: joinHostPort(listen, this.#init.gossipPort),
      advertiseAddr: hostOf(this.#record.advertiseAddr),
      dataPathAddr: this.#record.dataPathAddr,
      dataPathPort: this.#record.dataPathPort,
    });
  }

  async #dialTunnel(managerId: string, signal: AbortSignal): Promise<Duplex> {
    const addr = this.session?.managers.find(({ peer }) => peer?.nodeId === managerId)?.peer?.addr;
    if (!addr) throw new Error(`the address of manager ${managerId} is unknown`);
    return dialGossipTunnel(addr, this.securityConfig.clientCredentials(NodeRole.MANAGER), signal);
  }

  async #recall(): Promise<void> {
    const { logger, netdriver } = this.#components;
    const members = await this.#members.load();
    if (!members || this.session) return;
    logger.info('no manager has responded yet: using the last known node list');
    await netdriver.setPeers(members.gossipPeers, members.grantKeys);
  }

  async #createAgent(sessionId: string | undefined): Promise<AgentApi> {
    const { engine, netdriver, clock, random, logger } = this.#components;
    const sampleDisk = diskSampler(clock, this.#init.stateDir);
    return new Agent(
      {
        engine,
        netdriver,
        clock,
        random,
        logger: logger.child({ module: 'agent' }),
        sampleSources: nodeSampleSources(engine, netdriver),
        leaderless: netdriver,
        dial: grpcDial(() => this.securityConfig.clientCredentials(NodeRole.MANAGER)),
        db: await LevelTaskDb.open(tasksDir(this.#init.stateDir), { logger }),
      },
      {
        nodeId: this.nodeId,
        sessionId,
        description: this.#describe(),
        peers: this.#record.managers.map((addr) => ({ nodeId: '', addr })),
        localManager: () => (this.manager ? dialable(this.#record.listenAddr) : undefined),
        isConntrackFull: () => netdriver.isConntrackFull(),
        unreachablePeers: () => netdriver.unreachablePeers(),
        hostCondition: () => {
          const raftFailure = this.manager?.failure?.message ?? this.#supervisor.problem;
          const paths = netdriver.mtuBlackHoles();
          return {
            ...sampleDisk(),
            ...netdriver.dataPathCondition(),
            ...(raftFailure && { raftFailure }),
            ...(paths.length > 0 && { mtuBlackHoles: { paths } }),
          };
        },
        onRefused: (reason) => this.#onRefused(reason),
        onSessionFailed: () => this.securityConfig.renewIfInvalid(),
        onPeers: (peers) => this.#queue.add(() => this.#remember(peers.map((peer) => peer.addr))),
      },
    );
  }

  #describe(): NodeDescription {
    const key = privateKeyOf(this.#seed);
    const raft = splitHostPort(this.#record.listenAddr, 0) ?? { host: '', port: 0 };
    const gossip = {
      peerId: peerIdOf(key),
      proof: proveGossipIdentity(key, this.securityConfig.identity),
      addr: joinHostPort(hostOf(this.#record.advertiseAddr), this.#init.gossipPort),
      dataPathAddr: this.#record.dataPathAddr,
      espNonce: this.#components.netdriver.espNonce,
      routes: this.#components.netdriver.hostRoutes,
      addresses: this.#components.netdriver.hostAddresses,
      publicAddresses: this.#components.netdriver.publicAddresses,
      portsInUse: this.#components.netdriver.portsInUse,
      listeners: [
        { name: 'Raft', ...raft },
        { name: 'gossip', host: raft.host, port: this.#init.gossipPort },
        ...(this.#components.listeners ?? []),
      ],
      clones: this.#discovery?.clones,
      wireguardKey: this.#components.netdriver.wireguardKey,
    };
    return describeNode(this.#components.systemInfo(), gossip, this.securityConfig);
  }

  #certificateProblem(): string {
    return certificateProblem(this.securityConfig, this.#components.clock.now());
  }

  #onSession(state: SessionState): void {
    const { netdriver } = this.#components;
    netdriver.setDataPath(state.dataPath);
    netdriver.setPeers(state.gossipPeers, state.grantKeys, state.espKeys);
    this.#queue.add(() => this.securityConfig.trustRoots(state.rootCa));
    const { node } = state;
    if (!node) return;
    this.#queue.add(() => netdriver.setNodeAttachments(node.attachments));
    if (node.role !== this.role) this.#queue.add(() => this.#renewForRole(node.role));
    else if (node.certificate?.status?.state === IssuanceState.ROTATE) {
      this.#queue.add(async () => this.securityConfig.requestRenewal());
    }
    this.#queue.add(() => this.#members.save(this.session ?? state));
    this.#init.onChange();
  }

  #onRefused(reason: string | undefined): void {
    const cloneOf = originalIn(reason ?? '');
    if (cloneOf) this.#init.restart(this, { ...this.#record, cloneOf });
    if (reason !== undefined) this.#refused.abort(forbidden(reason));
    const refusal = reason === undefined ? '' : `${reason}; ${REJOIN_HINT}`;
    if (refusal === this.#refusal) return;
    this.#refusal = refusal;
    this.#init.onChange();
  }

  /** The certificate or the roots are others: the role may be, and the managers wait to hear of it. */
  #onCertificate(): void {
    this.#supervisor.followRole();
    this.refreshDescription();
  }

  async #renewForRole(role: NodeRole): Promise<void> {
    if (role !== this.role) await this.securityConfig.renew();
  }

  async #remember(managers: readonly string[]): Promise<void> {
    if (managers.length === 0) return;
    await this.#save({ ...this.#record, managers });
  }

  #forgetFormerAddr(): Promise<void> {
    const { formerAddr: _, ...record } = this.#record;
    return this.#save(record);
  }

  async #save(record: NodeRecord): Promise<void> {
    this.#record = record;
    await writeNodeRecord(this.#init.stateDir, this.#record);
  }
}
