import type { Startable } from '../../common/async/startable.ts';
import type { Logger } from '../../common/log/logger.ts';
import { ProxyDirectory } from '../../netdriver/index.ts';
import type { Engine } from '../../worker/index.ts';
import type { RequestListener, SwarmNodeApi, SwarmNodeState } from '../api/index.ts';
import { Dashboard } from '../dashboard/index.ts';
import { ImageCopies } from '../image-copies/image-copies.ts';
import { imageKeeper } from '../image-copies/keep-image.ts';
import { claimState } from '../machine/state-format.ts';
import { readSystemInfo } from '../membership/system-info.ts';
import { startMetricsListener } from '../metrics/index.ts';
import { socketPaths } from '../options/api-addresses.ts';
import { dashboardEndpoint } from '../options/dashboard-options.ts';
import { configuredListeners, listenAddresses } from '../options/listen-addresses.ts';
import type { DaemonOptions } from '../options/options.ts';
import { ociRuntimesOf } from '../options/options.ts';
import { planReload } from '../options/read-options.ts';
import { userApiAddress } from '../options/user-api-options.ts';
import { PidFile } from '../supervision/pid-file.ts';
import { StaleMounts } from '../supervision/stale-mounts.ts';
import type { PassedSocket } from '../supervision/supervision.ts';
import { refuseUnserved } from '../supervision/unserved-sockets.ts';
import { UserPort } from '../user-api/user-port.ts';
import { createApi, startClusterApi } from './api.ts';
import { DaemonContext } from './context.ts';
import { configureImageGc, createEngine, reloadEngine } from './engine.ts';
import { createNetwork, type Network } from './network.ts';
import { createNode } from './node.ts';

export interface DaemonComponents {
  /** The root of all loggers. */
  readonly logger: Logger;
  readonly passedSockets: readonly PassedSocket[];
  /** Called when how this node stands to swarms may have changed. */
  readonly onState: (state: SwarmNodeState) => void;
}

/** The parts of a daemon, in start order. The files beside this one configure them. */
export class Daemon implements Startable {
  readonly #components: DaemonComponents;
  readonly #context: DaemonContext;

  constructor(components: DaemonComponents, options: DaemonOptions) {
    this.#components = components;
    this.#context = new DaemonContext(components.logger, options);
  }

  async start(): Promise<void> {
    const context = this.#context;
    const { audit, loopWatch, metrics, options, parts } = context;
    const { logger, onState, passedSockets } = this.#components;

    // First: a daemon that may not serve its API must not touch running containers.
    const listen = await listenAddresses(options, passedSockets, logger);

    const { network, engine } = await this.startEngine();
    context.machine = await readSystemInfo(options);
    await audit.start();

    const node = createNode(context, engine, network, configuredListeners(options, listen));
    const staleMounts = new StaleMounts(engine);
    // Created before the API, to which it adds routes.
    parts.dashboard = createDashboard(context, node);
    const api = createApi(context, node, staleMounts, listen.api);

    parts.node = node;
    node.onState(() => onState(node.state()));
    await loopWatch.start();
    await node.start();
    configureImageGc(context, engine, node);
    onState(node.state());

    // After the node has read its membership, so that a locked node never appears unlocked.
    await api.start();
    parts.api = api;

    parts.clusterApi = await startClusterApi(
      context,
      { network, engine, node, api },
      listen.cluster,
    );

    parts.userApi = createUserApi(context, node, (parts.clusterApi ?? api).route);
    await parts.userApi.start();

    await parts.dashboard.start();

    parts.imageCopies = createImageCopies(context, engine, node);
    await parts.imageCopies?.start();

    if (listen.metrics) parts.metricsListener = await startMetricsListener(metrics, listen.metrics);

    const served = [...listen.api, ...listen.cluster];
    refuseUnserved(passedSockets, served);
    await staleMounts.scan(socketPaths(options, served, passedSockets));
    for (const warning of staleMounts.warnings()) logger.warn(warning);
    logger.info({ stateDir: options.stateDir, runDir: options.runDir }, 'swarmd is ready');
  }

  /** The first half of `start`: adopts the containers. That is enough for `shutDown`. */
  async startEngine(): Promise<{ network: Network; engine: Engine }> {
    const context = this.#context;
    const { options, parts } = context;
    const ociRuntimes = ociRuntimesOf(options);
    await claimState(options.stateDir);
    const network = createNetwork(context);
    parts.engine = createEngine(context, network, ociRuntimes);
    parts.netdriver = network.netdriver;
    await parts.engine.start();
    await new PidFile(options.runDir).write();
    return { network, engine: parts.engine };
  }

  /** Applies the reloadable options, and logs those that require a restart. */
  async reload(options: DaemonOptions): Promise<void> {
    const context = this.#context;
    const { logger } = this.#components;
    const { running, taken, waiting } = planReload(context.options, options);
    context.options = running;
    logger.level = running.logLevel;
    reloadEngine(context);
    context.machine = await readSystemInfo(running);
    context.parts.node?.refreshDescription();
    context.parts.dashboard?.reload();
    logger.info({ changed: taken.join(', ') || 'nothing' }, 'configuration reloaded');
    if (waiting.length > 0) logger.warn(`${waiting.join(', ')}: requires a restart`);
  }

  /** Containers and networks stay as they are. */
  async stop(): Promise<void> {
    const { audit, loopWatch, parts } = this.#context;
    await parts.metricsListener?.stop();
    parts.engine?.images.collector.stop();
    await parts.imageCopies?.stop();
    await parts.dashboard?.stop();
    await parts.userApi?.stop();
    await parts.clusterApi?.stop();
    await parts.api?.stop();
    await parts.node?.stop();
    await parts.engine?.stop();
    await parts.netdriver?.stop();
    await audit.stop();
    await loopWatch.stop();
  }

  /**
   * For a host shutdown: stops all containers, then the daemon and its containerd. The API, DNS and
   * the manager keep serving until the last container has exited.
   */
  async shutDown(): Promise<void> {
    const { options, parts } = this.#context;
    const { engine } = parts;
    if (!engine) return;
    parts.node?.netdriver.proxy.failHealthChecks();
    // An agent stops its tasks itself, to report each to the managers.
    await parts.node?.agent?.shutDown(engine.shutDown(({ taskId }) => taskId === ''));
    // Everything on a node without an agent; otherwise the tasks that it was removing.
    await engine.shutDown(() => true);
    await this.stop();
    await new ProxyDirectory(options.runDir).remove();
    await engine.runtime.terminate();
    await new PidFile(options.runDir).remove();
  }
}

function createDashboard(context: DaemonContext, node: SwarmNodeApi): Dashboard {
  const { audit, options, parts } = context;
  return new Dashboard(
    { ...context.base('dashboard'), node, audit, clusterApi: () => parts.clusterApi },
    { stateDir: options.stateDir, endpoint: dashboardEndpoint(options) },
  );
}

function createImageCopies(
  context: DaemonContext,
  engine: Engine,
  node: SwarmNodeApi,
): ImageCopies | undefined {
  const { options, parts } = context;
  if (options.imageExchange !== 'true') return undefined;
  const keepImage = imageKeeper(engine, options.stateDir);
  return new ImageCopies({
    ...context.base('image-copies'),
    node,
    async keep(nodeId, image, signal) {
      if (nodeId === node.state().nodeId) return keepImage(image, signal);
      if (parts.clusterApi) return parts.clusterApi.copyImage(nodeId, image, signal);
      throw new Error('this manager cannot call other nodes: cluster-api is disabled');
    },
  });
}

function createUserApi(
  context: DaemonContext,
  node: SwarmNodeApi,
  route: RequestListener,
): UserPort {
  const { userApiAddr, userApiSan: sans } = context.options;
  const components = { ...context.base('user-api'), node, route, audit: context.audit };
  return new UserPort(components, {
    address: userApiAddr ? userApiAddress(userApiAddr) : undefined,
    sans,
  });
}
