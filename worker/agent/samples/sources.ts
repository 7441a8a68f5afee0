import type { NetDriverApi } from '../../../netdriver/index.ts';
import type { CheckedService, TrafficSample } from '../../../proto/gen/swarm/samples.ts';
import type { EngineApi } from '../../engine/types.ts';

/** What the sampler reads. The daemon passes the proxy and the kernel, the simulator a model of load. */
export interface SampleSources {
  /** The routed requests since the previous call; undefined if the proxy cannot be read. */
  traffic(): Promise<readonly TrafficSample[] | undefined>;
  /** The responses of the routed services in an update, since the previous call. */
  checked(): Promise<CheckedService[]>;
  /** Calls `listener` when the proxy begins to hold a service's requests. Returns the unsubscribe function. */
  onHeld(listener: () => void): () => void;
  /** A counter; undefined unless the container runs. */
  cpuSeconds(containerId: string): number | undefined;
  /** Since the previous call; undefined if unknown. The first call starts to watch the container. */
  hasDirectTraffic(containerId: string): boolean | undefined;
  unwatchDirectTraffic(containerId: string): void;
}

export function nodeSampleSources(
  engine: Pick<EngineApi, 'cpuSeconds'>,
  netdriver: Pick<NetDriverApi, 'directTraffic' | 'proxy'>,
): SampleSources {
  return {
    traffic: () => netdriver.proxy.takeTraffic(),
    checked: () => netdriver.proxy.takeChecked(),
    onHeld: (listener) => netdriver.proxy.onHeld(listener),
    cpuSeconds: (id) => engine.cpuSeconds(id),
    hasDirectTraffic: (id) => netdriver.directTraffic.read(id),
    unwatchDirectTraffic: (id) => netdriver.directTraffic.unwatch(id),
  };
}

/** For an agent without real containers: everything is unknown. */
export const NO_SOURCES: SampleSources = {
  traffic: async () => undefined,
  checked: async () => [],
  onHeld: () => () => {},
  cpuSeconds: () => undefined,
  hasDirectTraffic: () => undefined,
  unwatchDirectTraffic: () => {},
};
