import type { GossipApi, MemberLinks } from '../../netdriver/index.ts';
import { Engine, type Members, type OciRuntimes } from '../../worker/index.ts';
import type { SwarmNode } from '../membership/swarm-node.ts';
import { imageGcPolicy } from '../options/image-gc.ts';
import { logDefaults } from '../options/log-defaults.ts';
import { registrySettings } from '../options/registry-options.ts';
import { logRetention } from '../options/task-log-options.ts';
import type { DaemonContext } from './context.ts';
import type { Network } from './network.ts';

export function createEngine(
  context: DaemonContext,
  { netdriver, gossip, links }: Network,
  ociRuntimes: OciRuntimes,
): Engine {
  const { options, metrics } = context;
  const { stateDir, runDir, containerd, cgroupParent, cdiSpecDir: cdiSpecDirs } = options;
  return new Engine(
    {
      ...context.base('engine'),
      onLogsDropped: (driver, lines) => metrics.logsDropped(driver, lines),
      netdriver,
      ...(options.imageExchange === 'true' ? { members: imageMembers(gossip, links) } : {}),
    },
    {
      stateDir,
      runDir,
      cgroupParent,
      logDefaults: logDefaults(options),
      logRetention: logRetention(options),
      ociRuntimes,
      ...(cdiSpecDirs.length > 0 ? { cdiSpecDirs } : {}),
      registries: registrySettings(options, process.env),
      ...(containerd ? { containerdAddress: containerd } : {}),
    },
  );
}

/** Requires a started node: before that, no image seems needed by a service. */
export function configureImageGc(
  { options, metrics }: DaemonContext,
  engine: Engine,
  node: SwarmNode,
): void {
  engine.setNeededImages(
    (keys, isLocalOnly) => node.neededImages(keys, isLocalOnly),
    () => node.state().localNodeState !== 'inactive',
  );
  engine.onEvent((event) => metrics.engineEvent(event));
  engine.images.collector.configure(imageGcPolicy(options));
}

export function reloadEngine({ options, parts }: DaemonContext): void {
  const { engine, api } = parts;
  engine?.setLogDefaults(logDefaults(options));
  engine?.setLogRetention(logRetention(options));
  engine?.setRegistries(registrySettings(options, process.env));
  // Before the API is up, the node may not have read its membership.
  if (api) engine?.images.collector.configure(imageGcPolicy(options));
}

/** Those that gossip hears, over connections of their own: for the content of images. */
function imageMembers(gossip: Pick<GossipApi, 'members'>, links: MemberLinks): Members {
  return {
    get nodeId() {
      return gossip.members()[0]?.nodeId;
    },
    others: () =>
      gossip
        .members()
        .slice(1)
        .flatMap(({ nodeId, alive }) => (alive ? [nodeId] : [])),
    dial: (nodeId, signal) => links.dial(nodeId, 'swarm-images/1', signal),
    serve: (accept) =>
      links.serve('swarm-images/1', ({ nodeId }, connection) => accept(nodeId, connection)),
  };
}
