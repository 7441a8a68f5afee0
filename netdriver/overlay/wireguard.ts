import { errorMessage, SwarmError } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import { Coalescer } from '../base/coalescer.ts';
import { WIREGUARD_NETNS } from '../base/names.ts';
import { HOST, type Kernel } from '../kernel/types.ts';
import type { Repair } from '../reconcile/reconciler.ts';
import { repairsOf, restore } from '../reconcile/restore.ts';
import {
  DEVICE,
  formerAddresses,
  identityOps,
  keysOf,
  linkOps,
  peerOps,
  type WireguardMember,
  type WireguardSelf,
} from './wireguard-plan.ts';

interface Components {
  readonly kernel: Kernel;
  readonly logger: Logger;
}

/**
 * The WireGuard device by which packets of overlays travel that ask for it. It is made for the first such
 * network, and stays until the node leaves the swarm.
 *
 * The device is alone in a namespace, and the VXLAN devices send from there: whatever it lacks, and whatever
 * happens to rules and routes of the host, nothing has another way out. What it encrypted leaves from the host.
 */
export class Wireguard {
  readonly #components: Components;
  readonly #syncing = new Coalescer(() => this.#sync());
  #isPossible = false;
  #members: readonly WireguardMember[] = [];
  #self: WireguardSelf | undefined;
  #isNeeded = false;
  /** Since somebody asked last. */
  readonly #repairs: Repair[] = [];

  constructor(components: Components) {
    this.#components = components;
  }

  /** What the managers are to tell the others of this node; empty when its kernel has no WireGuard. */
  get key(): Buffer {
    return (this.#isPossible && this.#self?.publicKey) || Buffer.alloc(0);
  }

  start(): void {
    this.#isPossible = this.#components.kernel.hasWireguard();
  }

  stop(): Promise<void> {
    return this.#syncing.stop();
  }

  /** `isNeeded`: there is such a network already, from an earlier life of the daemon. */
  join(init: {
    readonly nodeId: string;
    readonly dataPathAddr: string;
    readonly gossipKey: Uint8Array;
    readonly port: number;
    readonly isNeeded: boolean;
  }): void {
    const { nodeId, dataPathAddr, port } = init;
    this.#self = { nodeId, dataPathAddr, port, ...keysOf(init.gossipKey) };
    this.#isNeeded ||= init.isNeeded;
  }

  /** As `Esp.learn`. */
  async learn(members: readonly WireguardMember[]): Promise<void> {
    this.#members = members;
    if (!this.#isNeeded) return;
    try {
      await this.#syncing.run();
    } catch (error) {
      const details = { error: errorMessage(error) };
      this.#components.logger.error(
        details,
        'cannot update the WireGuard peers of encrypted networks',
      );
    }
  }

  /** As `Esp.protect`. Resolves with what was missing. */
  async protect(subject: string): Promise<readonly Repair[]> {
    if (!this.#isPossible) {
      throw new SwarmError(
        'SWM_FAILED_PRECONDITION',
        `${subject} is encrypted with WireGuard, but this node's kernel does not support it`,
        { hint: 'Load the wireguard kernel module.' },
      );
    }
    this.#isNeeded = true;
    await this.#syncing.run();
    return this.#repairs.splice(0);
  }

  /** When the kernels of this node and others last agreed on keys, by the id of the other one. */
  agreements(): ReadonlyMap<string, Date> {
    const { peers } = this.#components.kernel.wireguard(WIREGUARD_NETNS, DEVICE);
    const times = new Map(peers.map(({ key, agreedAt }) => [key, agreedAt]));
    return new Map(
      this.#members.flatMap(({ nodeId, wireguardKey }) => {
        const agreedAt = times.get(wireguardKey.toString('base64'));
        return agreedAt ? [[nodeId, new Date(agreedAt)]] : [];
      }),
    );
  }

  /** The node left its swarm, and has no encrypted network any more. */
  async leave(): Promise<void> {
    this.#isNeeded = false;
    this.#members = [];
    this.#self = undefined;
    const { kernel } = this.#components;
    if (!kernel.hasNetns(WIREGUARD_NETNS)) return;
    await kernel.deleteLinks(WIREGUARD_NETNS, [DEVICE]);
    kernel.removeNetns(WIREGUARD_NETNS);
  }

  async #sync(): Promise<void> {
    const { kernel } = this.#components;
    const self = this.#self;
    if (!self) return;
    if (!kernel.hasNetns(WIREGUARD_NETNS)) await kernel.createNetns(WIREGUARD_NETNS);
    const device = { op: 'add-wireguard', name: DEVICE, netns: WIREGUARD_NETNS } as const;
    const missing = kernel.hasLink(WIREGUARD_NETNS, DEVICE) ? [] : [device];
    await kernel.apply(HOST, missing);
    const known = kernel.wireguard(WIREGUARD_NETNS, DEVICE);
    await kernel.applyWireguard(WIREGUARD_NETNS, DEVICE, identityOps(self, known));
    const present = kernel.state(WIREGUARD_NETNS);
    await kernel.apply(WIREGUARD_NETNS, formerAddresses(self, present));
    const plan = { ops: linkOps(self), sysctls: {} };
    const repairs = await restore(kernel, WIREGUARD_NETNS, plan, present);
    this.#repairs.push(...repairsOf(WIREGUARD_NETNS, missing), ...repairs);
    // Last, since it greets them.
    await kernel.applyWireguard(WIREGUARD_NETNS, DEVICE, peerOps(self, this.#members, known));
  }
}
