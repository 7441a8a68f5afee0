import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { FastifyInstance } from 'fastify';
import { systemClock } from '../common/async/clock.ts';
import type { Startable } from '../common/async/startable.ts';
import type { Logger } from '../common/logger.ts';
import { systemRandom } from '../common/random.ts';
import {
  createGossip,
  LinuxKernel,
  ManagerTunnels,
  MemberLinks,
  NetDriver,
  RelayProcess,
} from '../netdriver/index.ts';
import { Engine, LOOPBACK_NETWORKS, OciRuntimes } from '../worker/index.ts';
import {
  type ApiServer,
  createApiServer,
  type ListenAddress,
  Listener,
  type SwarmNodeState,
} from './api/index.ts';
import { Forwarder } from './api-sockets/forwarder.ts';
import { TunnelServer } from './api-sockets/tunnel-server.ts';
import { AuditLog } from './audit/audit-log.ts';
import { type ClusterApi, createClusterApi, type WantedImage } from './cluster-api/index.ts';
import { Dashboard } from './dashboard/index.ts';
import { ImageCopies } from './image-copies/image-copies.ts';
import { hasDiskSpaceFor } from './machine/disk-space.ts';
import { imageMembers } from './machine/image-members.ts';
import { claimState } from './machine/state-format.ts';
import { hasStartedBefore, type MachineInfo, readSystemInfo } from './machine/system-info.ts';
import {
  EventLoopWatch,
  Metrics,
  metricsHandler,
  metricsRoute,
  NodeLoopProbe,
  processFacts,
} from './metrics/index.ts';
import { SwarmNode } from './node.ts';
import { leaderVolumeCopier } from './node-rpc/leader-volume-copier.ts';
import {
  apiAddresses,
  clusterAddresses,
  isPlainTcp,
  metricsAddress,
  socketPaths,
} from './options/api-addresses.ts';
import { dashboardEndpoint } from './options/dashboard-options.ts';
import { imageGcPolicy } from './options/image-gc.ts';
import { logDefaults } from './options/log-defaults.ts';
import type { DaemonOptions } from './options/options.ts';
import { planReload } from './options/read-options.ts';
import { registrySettings } from './options/registry-options.ts';
import { userApiAddress } from './options/user-api-options.ts';
import { PidFile } from './supervision/pid-file.ts';
import { StaleMounts } from './supervision/stale-mounts.ts';
import type { PassedSocket } from './supervision/supervision.ts';
import { refuseUnserved } from './supervision/unserved-sockets.ts';
import { TurnQueue } from './turn-queue.ts';
import { UserApi } from './user-api/user-api.ts';

export interface DaemonComponents {
  /** The root of all loggers. */
  readonly logger: Logger;
  readonly passedSockets: readonly PassedSocket[];
  /** Called when how this node stands to swarms may have changed. */
  readonly onState: (state: SwarmNodeState) => void;
}

/**
 * One node: engine, network driver, membership and API. They start in the order in which they need
 * each other; the API answers as soon as the engine has taken over what runs, and not before the node
 * has looked at its disk: nobody is told that nothing is locked while that is not known yet.
 */
export class Daemon implements Startable {
  readonly #components: DaemonComponents;
  readonly #logger: Logger;
  #options: DaemonOptions;
  #systemInfo: MachineInfo | undefined;
  #engine: Engine | undefined;
  #netdriver: NetDriver | undefined;
  #node: SwarmNode | undefined;
  #api: ApiServer | undefined;
  #clusterApi: ClusterApi | undefined;
  #dashboard: Dashboard | undefined;
  #userApi: UserApi | undefined;
  #imageCopies: Startable | undefined;
  #metricsListener: Listener | undefined;
  readonly #watch: EventLoopWatch;
  readonly #metrics: Metrics;
  readonly audit: AuditLog;

  constructor(components: DaemonComponents, options: DaemonOptions) {
    this.#components = components;
    this.#logger = components.logger;
    this.#options = options;
    this.audit = new AuditLog(
      {
        clock: systemClock,
        logger: this.#logger.child({ module: 'audit' }),
        hostname: () => this.#systemInfo?.hostname ?? '',
      },
      join(options.stateDir, 'audit'),
    );
    this.#metrics = new Metrics({
      clock: systemClock,
      manager: () => this.#node?.manager,
      process: processFacts,
      certificateExpiry: () => this.#node?.certificateExpiry,
      usage: () => this.#engine?.usage(),
    });
    this.#watch = new EventLoopWatch({
      clock: systemClock,
      logger: this.#logger.child({ module: 'event-loop' }),
      probe: new NodeLoopProbe(),
      onPeriod: (period, reading) => this.#metrics.loopPeriod(period, reading),
    });
  }

  async start(): Promise<void> {
    const { stateDir, runDir, gossipPort, metricsAddr } = this.#options;
    const { passedSockets, onState } = this.#components;
    // Before anything starts: a daemon that may not serve its API must not touch what runs.
    const groups = await readFile('/etc/group', 'utf8').catch(() => '');
    const environment = { passed: passedSockets, groups };
    const listen = apiAddresses(this.#options, environment);
    const hasClusterApi = this.#options.clusterApi === 'true';
    const clusterListen = hasClusterApi ? clusterAddresses(this.#options, listen, environment) : [];
    const addresses = [...listen, ...clusterListen];
    const metrics = metricsAddr ? metricsAddress(metricsAddr) : undefined;
    for (const address of listen.filter(isPlainTcp)) {
      this.#logger.warn(
        { address },
        'this address has no authentication: every local user has root access through it',
      );
    }
    const { base, engine, links, log, members, netdriver, tunnels } = await this.startEngine();
    this.#systemInfo = await systemInfoWith(this.#options);
    await this.audit.start();
    const apiTunnels = new TunnelServer({
      manager: () => this.#node?.manager,
      route: () => this.#api?.route,
    });
    const node = new SwarmNode(
      {
        ...base,
        logger: log('node'),
        engine,
        netdriver,
        tunnels,
        acceptApiTunnel: apiTunnels.accept,
        systemInfo: () => ({ ...(this.#systemInfo as MachineInfo), ...engine.runtimeInfo() }),
        volumeCopier: leaderVolumeCopier({
          hasClusterApi,
          engines: () => this.#clusterApi?.engines,
          manager: () => this.#node?.manager,
        }),
        onProposed: (ms) => this.#metrics.proposed(ms),
      },
      { stateDir, gossipPort },
    );
    const forwarder = new Forwarder({ ...base, dialer: () => node.managerDialer });
    engine.serveApiSockets((taskId, connection) => void forwarder.forward(taskId, connection));
    const staleMounts = new StaleMounts(engine);
    const dashboard = new Dashboard(
      {
        ...base,
        logger: log('dashboard'),
        node,
        audit: this.audit,
        clusterApi: () => this.#clusterApi,
      },
      { endpoint: dashboardEndpoint(this.#options) },
    );
    this.#dashboard = dashboard;
    const extend = (app: FastifyInstance) => {
      metricsRoute(this.#metrics, this.#watch)(app);
      dashboard.addRoutes(app);
    };
    const api = createApiServer(
      {
        ...base,
        logger: log('api'),
        node,
        audit: this.audit,
        readRemoteAudit: (request, queryFor) =>
          this.#clusterApi?.readRemoteAudit(request, queryFor),
        warnings: () => [...staleMounts.warnings(), ...(this.#userApi?.warnings() ?? [])],
        userApiHost: () => this.#userApi?.host,
        findHostListeners: (request, ports) => this.#clusterApi?.findHostListeners(request, ports),
        clusterVolumes: (request) => this.#clusterApi?.volumes(request),
      },
      { listen, extend },
    );
    this.#node = node;
    node.onState(() => onState(node.state()));
    await this.#watch.start();
    await node.start();
    engine.setNeededImages((keys, isLocalOnly) => node.neededImages(keys, isLocalOnly));
    engine.onEvent((event) => this.#metrics.engineEvent(event));
    engine.images.collector.configure(imageGcPolicy(this.#options));
    onState(node.state());
    await api.start();
    this.#api = api;
    const keepImage = async ({ bytes, reference }: WantedImage, signal?: AbortSignal) => {
      if (!(await hasDiskSpaceFor(stateDir, bytes))) throw new Error('not enough disk space');
      await engine.images.pull(reference, signal ? { signal } : {});
    };
    if (hasClusterApi) {
      const clusterApi = createClusterApi(
        {
          ...base,
          logger: log('cluster-api'),
          node,
          links,
          route: api.route,
          keepImage,
          audit: this.audit,
          volumeTransfers: engine.volumeTransfers,
        },
        { listen: clusterListen },
      );
      await clusterApi.start();
      this.#clusterApi = clusterApi;
    }
    await this.#serveUsers(node, (this.#clusterApi ?? api).route);
    await dashboard.start();
    this.#imageCopies = new ImageCopies({
      ...base,
      logger: log('image-copies'),
      node,
      keep: (nodeId, image, signal) =>
        nodeId === node.state().nodeId
          ? keepImage(image, signal)
          : this.#requestCopy(nodeId, image, signal),
    });
    if (members) await this.#imageCopies.start();
    if (metrics) await this.#serveMetrics(metrics);
    refuseUnserved(passedSockets, addresses);
    await staleMounts.scan(socketPaths(this.#options, addresses, passedSockets));
    for (const warning of staleMounts.warnings()) this.#logger.warn(warning);
    this.#logger.info({ stateDir, runDir }, 'swarmd is ready');
  }

  /** The first half of `start`: adopts the containers. That is enough for `shutDown`. */
  async startEngine() {
    const { stateDir, runDir, containerd, cgroupParent, balancer } = this.#options;
    const cdiSpecDirs = this.#options.cdiSpecDir;
    const ociRuntimes = ociRuntimesOf(this.#options);
    await claimState(stateDir);
    const turns = new TurnQueue({ onTurn: (what) => this.#watch.note(what) });
    const base = { clock: systemClock, random: systemRandom, yieldTurn: turns.next };
    const log = (module: string) => this.#logger.child({ module });
    const links = new MemberLinks();
    const tunnels = new ManagerTunnels();
    const gossip = createGossip({ ...base, logger: log('gossip') }, { links, tunnels });
    const { dns, dnsOpt, dnsSearch, ipForwardNoDrop } = this.#options;
    const netdriver = new NetDriver(
      {
        ...base,
        logger: log('netdriver'),
        kernel: new LinuxKernel(),
        gossip,
        onRepair: (kind) => this.#metrics.repaired(kind),
        relay: new RelayProcess({ ...base, logger: log('relay') }, { runDir }),
      },
      {
        stateDir: join(stateDir, 'network'),
        saved: hasStartedBefore(stateDir),
        balancer,
        dns: { nameservers: dns, search: dnsSearch, options: dnsOpt },
        ipForwardNoDrop: ipForwardNoDrop === 'true',
      },
    );
    const members = this.#options.imageExchange === 'true' && imageMembers(gossip, links);
    const engine = new Engine(
      {
        ...base,
        logger: log('engine'),
        onLogsDropped: (driver, lines) => this.#metrics.logsDropped(driver, lines),
        netdriver,
        ...(members ? { members } : {}),
      },
      {
        stateDir,
        runDir,
        cgroupParent,
        logDefaults: logDefaults(this.#options),
        ociRuntimes,
        ...(cdiSpecDirs.length > 0 ? { cdiSpecDirs } : {}),
        registries: registrySettings(this.#options, process.env),
        ...(containerd ? { containerdAddress: containerd } : {}),
      },
    );
    this.#engine = engine;
    this.#netdriver = netdriver;
    await engine.start();
    await new PidFile(runDir).write();
    return { base, engine, links, log, members, netdriver, tunnels };
  }

  /** Takes over what a running daemon can, and says what has to wait for a restart. */
  async reload(options: DaemonOptions): Promise<void> {
    const { running, taken, waiting } = planReload(this.#options, options);
    this.#options = running;
    this.#logger.level = running.logLevel;
    this.#engine?.setLogDefaults(logDefaults(running));
    this.#engine?.setRegistries(registrySettings(running, process.env));
    // Before the API is up, the node may not have read its membership; `start` applies the policy then.
    if (this.#api) this.#engine?.images.collector.configure(imageGcPolicy(running));
    this.#systemInfo = await systemInfoWith(running);
    this.#node?.refreshDescription();
    this.#dashboard?.reload();
    this.#logger.info({ changed: taken.join(', ') || 'nothing' }, 'configuration reloaded');
    if (waiting.length > 0) this.#logger.warn(`${waiting.join(', ')}: requires a restart`);
  }

  /** Containers and networks stay as they are. */
  async stop(): Promise<void> {
    await this.#metricsListener?.stop();
    this.#engine?.images.collector.stop();
    await this.#imageCopies?.stop();
    await this.#dashboard?.stop();
    await this.#userApi?.stop();
    await this.#clusterApi?.stop();
    await this.#api?.stop();
    await this.#node?.stop();
    await this.#engine?.stop();
    await this.#netdriver?.stop();
    await this.audit.stop();
    await this.#watch.stop();
  }

  /**
   * For a host shutdown: stops all containers, then the daemon and its containerd. The API, DNS and
   * the manager keep serving until the last container has exited.
   */
  async shutDown(): Promise<void> {
    const engine = this.#engine;
    if (!engine) return;
    // An agent stops its tasks itself, to report each to the managers.
    await this.#node?.agent?.shutDown(engine.shutDown(({ taskId }) => taskId === ''));
    // Everything on a node without an agent; otherwise the tasks that it was removing.
    await engine.shutDown(() => true);
    await this.stop();
    await engine.runtime.terminate();
    await new PidFile(this.#options.runDir).remove();
  }

  async #requestCopy(nodeId: string, image: WantedImage, signal: AbortSignal): Promise<void> {
    if (!this.#clusterApi)
      throw new Error('this manager cannot call other nodes: cluster-api is disabled');
    await this.#clusterApi.copyImage(nodeId, image, signal);
  }

  async #serveUsers(node: SwarmNode, route: ApiServer['route']): Promise<void> {
    const { userApiAddr, userApiSan: sans } = this.#options;
    if (!userApiAddr) return;
    const logger = this.#logger.child({ module: 'user-api' });
    const components = { node, route, logger, clock: systemClock, audit: this.audit };
    this.#userApi = new UserApi(components, { address: userApiAddress(userApiAddr), sans });
    await this.#userApi.start();
  }

  async #serveMetrics(address: ListenAddress): Promise<void> {
    const role = { component: 'the metrics endpoint', option: '--metrics-addr' };
    const listener = new Listener(metricsHandler(this.#metrics), address, role);
    await listener.start();
    this.#metricsListener = listener;
  }
}

function systemInfoWith(options: DaemonOptions): Promise<MachineInfo> {
  const { mirrors, proxy } = registrySettings(options, process.env);
  return readSystemInfo({
    stateDir: options.stateDir,
    labels: options.label,
    logDriver: options.logDriver,
    ociRuntimes: ociRuntimesOf(options),
    genericResources: options.nodeGenericResource,
    insecureRegistries: [...LOOPBACK_NETWORKS, ...options.insecureRegistry],
    registryMirrors: mirrors.map(({ registry, url }) => ({ registry, url: url.href })),
    proxy,
  });
}

function ociRuntimesOf({ addRuntime, defaultRuntime }: DaemonOptions): OciRuntimes {
  return new OciRuntimes({ added: addRuntime, defaultName: defaultRuntime });
}
