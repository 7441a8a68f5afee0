import { type Clock, sleep } from '../../common/async/clock.ts';
import { Coalescer } from '../base/coalescer.ts';
import { TABLE } from '../base/names.ts';
import type { NetworkConfig } from '../base/types.ts';
import { TableWriter } from '../kernel/nftables/table-writer.ts';
import type { Kernel, Netns } from '../kernel/types.ts';
import type { DroppedFrames, Sender } from './dropped-frames.ts';
import { type LocalEndpoint, vxlanNames } from './plan.ts';
import { portSecurityRules } from './port-security-rules.ts';

/** Between two writes: many containers may come at once, and each write starts a program. */
const REST_MS = 200;

interface Components {
  readonly kernel: Kernel;
  readonly clock: Clock;
  readonly droppedFrames: DroppedFrames;
}

interface Init {
  readonly network: NetworkConfig;
  readonly netns: Netns;
  /** The namespace was made a moment ago. */
  readonly fresh: boolean;
}

/**
 * Keeps `portSecurityRules` for the ports that an overlay's bridge has. Nobody waits for them: they are there
 * about when the program of a container starts, or a fifth of a second later. What fails is done by `repair`.
 */
export class PortSecurity {
  readonly #kernel: Kernel;
  #init: Init;
  readonly #rules: TableWriter;
  readonly #endpoints = new Map<string, LocalEndpoint>();
  /** By its name, whom a port is held to. */
  readonly #ports = new Map<string, LocalEndpoint>();
  /** The ports of endpoints that may use any address. On the ingress network, that is the load balancer. */
  readonly #exempt = new Set<string>();
  /** Names of ports that `release` took down. They stay while connections of their container are closing. */
  readonly #released = new Set<string>();
  readonly #writing: Coalescer;
  readonly #droppedFrames: DroppedFrames;

  constructor(components: Components, init: Init) {
    this.#kernel = components.kernel;
    this.#init = init;
    this.#rules = new TableWriter(components, init);
    this.#droppedFrames = components.droppedFrames;
    this.#writing = new Coalescer(
      () => this.#write(),
      () => sleep(components.clock, REST_MS),
    );
  }

  /** Takes effect with the next write or `repair`. */
  setNetwork(network: NetworkConfig): void {
    this.#init = { ...this.#init, network };
  }

  add(endpoint: LocalEndpoint): void {
    this.adopt(endpoint);
    this.#writeSoon();
  }

  adopt(endpoint: LocalEndpoint): void {
    this.#endpoints.set(endpoint.id, endpoint);
    const port = this.#portOf(endpoint);
    if (port === undefined) return;
    this.#released.delete(port);
    this.#ports.delete(port);
    this.#exempt.delete(port);
    if (endpoint.speaksForOthers) this.#exempt.add(port);
    else this.#ports.set(port, endpoint);
  }

  /** The port is down before it may send what it likes. */
  async release(endpointId: string): Promise<void> {
    if (!this.#endpoints.delete(endpointId)) return;
    const ports = [...this.#ports].flatMap(([name, { id }]) => (id === endpointId ? [name] : []));
    await this.#kernel.tryApply(
      this.#init.netns,
      ports.map((name) => ({ op: 'set-link', name, up: false })),
    );
    for (const name of ports) {
      this.#ports.delete(name);
      this.#released.add(name);
    }
    this.#writeSoon();
  }

  isReleased(port: string): boolean {
    return this.#released.has(port);
  }

  /** Resolves with what others had changed. Who sent what was dropped meanwhile is in the log. */
  async repair(): Promise<string | undefined> {
    await this.#write();
    this.#droppedFrames.note(this.#senders());
    return this.#rules.repair();
  }

  /** Whoever has this namespace next writes its own. */
  stop(): Promise<void> {
    return this.#writing.stop();
  }

  #writeSoon(): void {
    this.#writing.run().catch(() => {});
  }

  #write(): Promise<void> {
    const { network } = this.#init;
    return this.#rules.set(
      portSecurityRules(network, this.#endpoints.values(), this.#ports, this.#exempt),
    );
  }

  #senders(): Sender[] {
    const { netns, network } = this.#init;
    const counts = this.#kernel.nftCounts(netns, `bridge ${TABLE}`);
    const devices = network.subnets.flatMap((_, index) => vxlanNames(index, network));
    return [
      ...devices.map((device): Sender => {
        const names = { network: network.name, device };
        return { kind: 'others', names, dropped: counts.get(device) ?? 0 };
      }),
      ...[...this.#ports].map(([port, { containerName, netns: containerId }]): Sender => {
        const names = { network: network.name, containerName, containerId };
        return { kind: 'container', names, dropped: counts.get(port) ?? 0 };
      }),
    ];
  }

  /** Undefined when the container has renamed its device, or lost it. */
  #portOf({ ifname, netns }: LocalEndpoint): string | undefined {
    const device = this.#kernel.links(netns).find(({ name }) => name === ifname);
    return device?.peer ? this.#kernel.linkName(this.#init.netns, device.peer) : undefined;
  }
}
