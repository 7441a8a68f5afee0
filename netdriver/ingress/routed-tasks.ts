import { Listeners } from '../../common/async/listeners.ts';
import { encryptionOf } from '../../common/docker/networks/network-options.ts';
import type { LoadBalancer } from '../balancer/load-balancer.ts';
import type { DirtyKeys } from '../base/dirty-keys.ts';
import type { Kernel } from '../kernel/types.ts';
import type { Overlay } from '../overlay/overlay.ts';
import type { Overlays } from '../overlay/overlays.ts';
import { subnetIndexOf } from '../overlay/plan.ts';
import type { RoutedTask, RoutedTasks } from '../proxy/types.ts';
import { withoutStarting } from '../records/new-connections.ts';
import type { Records } from '../records/records.ts';

interface Components {
  readonly kernel: Pick<Kernel, 'netnsPath'>;
  readonly overlays: Pick<Overlays, 'ingress' | 'onIngressChange'>;
  readonly records: Pick<Records, 'of'>;
}

/** What the tasks of all services depend on. */
interface IngressState {
  readonly sandbox: LoadBalancer | undefined;
  readonly network: Overlay['network'];
  readonly settled: boolean;
}

/** The routed tasks in the gossip of the ingress network, selected as the load balancer selects backends. */
export class IngressRoutedTasks implements RoutedTasks {
  readonly #components: Components;
  readonly #listeners = new Listeners<[serviceIds?: ReadonlySet<string>]>();
  readonly #dirty = new WeakMap<Overlay, DirtyKeys>();
  #state: IngressState | undefined;

  constructor(components: Components) {
    this.#components = components;
    components.overlays.onIngressChange(() => this.#notify());
  }

  namespace(): string | undefined {
    const { kernel, overlays } = this.#components;
    const balancer = overlays.ingress?.balancer;
    return balancer && kernel.netnsPath(balancer.sandbox.netns);
  }

  needsLeaderKeys(): boolean {
    return encryptionOf(this.#components.overlays.ingress?.network.options ?? {}) === 'esp';
  }

  isComplete(): boolean {
    return this.#components.overlays.ingress?.settled ?? false;
  }

  of(serviceId: string): RoutedTask[] {
    const { overlays, records } = this.#components;
    const network = overlays.ingress?.network;
    if (!network) return [];
    const entries = records
      .of(network.id)
      .routed(serviceId)
      .filter(({ record }) => record.routedPorts && subnetIndexOf(network, record.endpointIp) >= 0);
    return withoutStarting(entries)
      .map(({ record, isDisplaced }) => ({
        taskId: record.taskId,
        address: record.endpointIp,
        ports: new Map(record.routedPorts?.map((port) => [port.targetPort, port.dialPort])),
        isReady: !record.serviceDisabled,
        ...(record.serviceStarting && { isStarting: true }),
        ...(record.specVersion !== undefined && { specVersion: record.specVersion }),
        ...(isDisplaced && { isDisplaced }),
        ...(record.canary && { canaryId: record.canary.id }),
      }))
      .sort((a, b) => (a.taskId < b.taskId ? -1 : 1));
  }

  onChange(listener: (serviceIds?: ReadonlySet<string>) => void): () => void {
    return this.#listeners.add(listener);
  }

  #notify(): void {
    const { ingress } = this.#components.overlays;
    const changed = ingress ? this.#takeChanged(ingress) : [];
    const old = this.#state;
    this.#state = ingress && {
      sandbox: ingress.balancer?.sandbox,
      network: ingress.network,
      settled: ingress.settled,
    };
    if (!isSame(old, this.#state)) this.#listeners.emit();
    else if (changed.length > 0) this.#listeners.emit(new Set(changed));
  }

  #takeChanged(ingress: Overlay): string[] {
    const records = this.#components.records.of(ingress.network.id);
    const dirty = this.#dirty.get(ingress) ?? records.watch('endpoints');
    this.#dirty.set(ingress, dirty);
    records.settle();
    return dirty.take();
  }
}

function isSame(a: IngressState | undefined, b: IngressState | undefined): boolean {
  return a?.sandbox === b?.sandbox && a?.network === b?.network && a?.settled === b?.settled;
}
