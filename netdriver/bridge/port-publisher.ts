import { isIP } from 'node:net';
import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import { isSwarmError, SwarmError } from '../../common/base/errors.ts';
import { type AllowLists, allowListKey } from '../../common/edge/allow-lists.ts';
import { isBindTarget } from '../../common/edge/published-ports.ts';
import { ENGINE_LIMITS } from '../../common/limits/engine.ts';
import { withPort } from '../../common/net/ip-port.ts';
import { isUnspecifiedAddress } from '../../common/net/unspecified-address.ts';
import type { PortBinding } from '../base/types.ts';
import { HOST, isKernelError, type Kernel, type PortReservation } from '../kernel/types.ts';
import type { HostFirewall } from './host-firewall.ts';
import type { PortOverride } from './port-override.ts';

interface Owner {
  /** As messages name it: `container web (0123456789ab)`. */
  readonly name: string;
  readonly bindings: readonly PortBinding[];
  readonly reservations: Map<PortBinding, readonly PortReservation[]>;
  /** Its ports on every address are held for IPv4 alone. */
  isOfIpv4: boolean;
  allowLists: AllowLists | undefined;
  /** The addresses of the last `publish`. */
  targets?: readonly [ipv4: string, ipv6: string];
}

/** The state of one `reserve`. */
interface Search {
  readonly slices: TimeSlices;
  /** By range: the first port not tried yet, so that many bindings go through their range once. */
  readonly next: Map<string, number>;
}

const ALL_IPV4 = '0.0.0.0';
const ALL_IPV6 = '::';

/**
 * Ports of the host that lead into containers. A port is held by a listening socket from its
 * reservation to its release, so that no other program can take it and find it dead.
 */
export class PortPublisher {
  readonly #kernel: Kernel;
  readonly #firewall: HostFirewall;
  readonly #override: PortOverride;
  readonly #pacing: Pacing;
  readonly #owners = new Map<string, Owner>();

  constructor(
    components: Pacing & { kernel: Kernel; firewall: HostFirewall; portOverride: PortOverride },
  ) {
    this.#override = components.portOverride;
    this.#pacing = components;
    this.#kernel = components.kernel;
    this.#firewall = components.firewall;
  }

  /** All or nothing; answers with the host ports filled in. Throws SWM_CONFLICT that names who. */
  async reserve(
    id: string,
    name: string,
    wanted: readonly PortBinding[],
    { isAdopted = false, allowLists }: { isAdopted?: boolean; allowLists?: AllowLists } = {},
  ): Promise<readonly PortBinding[]> {
    const reservations: Owner['reservations'] = new Map();
    const search: Search = {
      slices: new TimeSlices(this.#pacing, 'reserve ports'),
      next: new Map(),
    };
    // A running container keeps its ports even when there are no descriptors to hold them.
    const onError = (error: unknown) =>
      isAdopted && isOutOfDescriptors(error) ? [] : Promise.reject(error);
    try {
      for (const binding of wanted) {
        // An earlier life may have left the port to others by IPv6.
        const held = isAdopted ? withoutIpv6(binding) : binding;
        const found = held ? await this.#reserveFirst(held, search).catch(onError) : [];
        const { hostPortEnd: _, ...rest } = binding;
        reservations.set({ ...rest, hostPort: found[0]?.port ?? binding.hostPort }, found);
      }
    } catch (error) {
      await this.#releaseInSlices(reservations);
      throw error;
    }
    const bindings = [...reservations.keys()];
    if (bindings.length > 0)
      this.#owners.set(id, { name, bindings, reservations, isOfIpv4: isAdopted, allowLists });
    return bindings;
  }

  /** Leads the owner's ports to its address of each family; '' leads them nowhere, still reserved. */
  async publish(id: string, targetIp: string, targetIpv6 = ''): Promise<void> {
    const owner = this.#owners.get(id);
    const bindings = owner?.bindings ?? [];
    if (owner) owner.targets = [targetIp, targetIpv6];
    if (owner && (targetIp || targetIpv6)) await this.#holdFor(owner, { isOfIpv4: !targetIpv6 });
    // Released meanwhile: its rules must not come back.
    if (owner !== this.#owners.get(id)) return;
    const leadTo = (target: string, some: readonly PortBinding[]) =>
      (target ? some : []).map((binding) => ({
        protocol: binding.protocol,
        hostIp: bindsAllAddresses(binding.hostIp) ? '' : binding.hostIp,
        hostPort: binding.hostPort,
        targetIp: target,
        targetPort: binding.containerPort,
        ...restrictionOf(binding, owner?.allowLists),
      }));
    const ofIpv4 = bindings.filter(({ hostIp }) => hostIp !== ALL_IPV6);
    const ofIpv6 = bindings.filter(({ hostIp }) => hostIp !== ALL_IPV4);
    await this.#firewall.setPorts(id, [...leadTo(targetIp, ofIpv4), ...leadTo(targetIpv6, ofIpv6)]);
  }

  async setAllowLists(id: string, allowLists: AllowLists): Promise<void> {
    const owner = this.#owners.get(id);
    if (!owner) return;
    owner.allowLists = allowLists;
    if (owner.targets) await this.publish(id, ...owner.targets);
  }

  async release(id: string): Promise<void> {
    const owner = this.#owners.get(id);
    if (!owner) return;
    this.#owners.delete(id);
    try {
      await this.#firewall.setPorts(id, []);
    } catch (error) {
      this.#owners.set(id, owner);
      throw error;
    }
    await this.#releaseInSlices(owner.reservations);
  }

  /** Forgets the sockets, for a daemon that goes and leaves its containers running. */
  stop(): void {
    for (const { reservations } of this.#owners.values()) {
      for (const reservation of [...reservations.values()].flat()) reservation.release();
      reservations.clear();
    }
    this.#owners.clear();
  }

  async #releaseInSlices(reservations: Owner['reservations']): Promise<void> {
    const slices = new TimeSlices(this.#pacing, 'release ports');
    const all = [...reservations.values()].flat();
    // Ends a `#holdFor` that is between two slices.
    reservations.clear();
    for (const reservation of all) {
      reservation.release();
      if (slices.isUsedUp) await slices.next();
    }
  }

  /** Who asks a socket of ours that no rule leads past waits for ever; without one it is refused, and asks by IPv4. */
  async #holdFor(owner: Owner, { isOfIpv4 }: Pick<Owner, 'isOfIpv4'>): Promise<void> {
    if (owner.isOfIpv4 === isOfIpv4) return;
    owner.isOfIpv4 = isOfIpv4;
    const slices = new TimeSlices(this.#pacing, 'reserve ports');
    for (const [binding, held] of owner.reservations) {
      if (!bindsAllAddresses(binding.hostIp) || binding.hostIp === ALL_IPV4) continue;
      for (const reservation of held) reservation.release();
      const both = owner.isOfIpv4 ? undefined : this.#tryHold(binding);
      const narrow = withoutIpv6(binding);
      owner.reservations.set(binding, both ?? (narrow && this.#tryHold(narrow)) ?? []);
      if (slices.isUsedUp) await slices.next();
    }
  }

  /** The rules of a port that is bound already work without its socket. */
  #tryHold(binding: PortBinding): PortReservation[] | undefined {
    try {
      return this.#tryReserve(binding);
    } catch (error) {
      if (isOutOfDescriptors(error)) return undefined;
      throw error;
    }
  }

  /** Undefined when the port is taken. */
  #tryReserve(binding: PortBinding): PortReservation[] | undefined {
    try {
      return this.#reserveAll(binding);
    } catch (error) {
      if (isSwarmError(error, 'SWM_CONFLICT')) return undefined;
      throw error;
    }
  }

  /** The port, or the first of its range that is free on all of its addresses. */
  async #reserveFirst(binding: PortBinding, { next, slices }: Search): Promise<PortReservation[]> {
    const { hostIp, hostPort, hostPortEnd, protocol } = binding;
    if (slices.isUsedUp) await slices.next();
    if (hostPortEnd === undefined) return this.#reserveExact(binding);
    const range = `${protocol} ${hostIp} ${hostPort}-${hostPortEnd}`;
    for (let port = next.get(range) ?? hostPort; port <= hostPortEnd; port++) {
      next.set(range, port + 1);
      const found = this.#tryReserve({ ...binding, hostPort: port });
      if (found) return found;
      if (slices.isUsedUp) await slices.next();
    }
    const where = `${hostIp || '0.0.0.0'}:${hostPort}-${hostPortEnd}`;
    throw new SwarmError('SWM_CONFLICT', `Bind for ${where} failed: all ports are allocated`);
  }

  /** Only here is the holder of a port looked for, which may take a walk through /proc. */
  #reserveExact(binding: PortBinding): PortReservation[] {
    try {
      return this.#reserveAll(binding);
    } catch (error) {
      if (!isSwarmError(error, 'SWM_CONFLICT')) throw error;
      const holder = this.#holderOf(binding);
      if (!holder) throw error;
      throw new SwarmError('SWM_CONFLICT', `${error.message} by ${holder}`, { cause: error.cause });
    }
  }

  #reserveAll(binding: PortBinding): PortReservation[] {
    const reservations: PortReservation[] = [];
    try {
      for (const hostIp of this.#addressesOf(binding)) {
        reservations.push(this.#reserve({ ...binding, hostIp }));
      }
      return reservations;
    } catch (error) {
      for (const reservation of reservations) reservation.release();
      throw error;
    }
  }

  #addressesOf({ hostIp, ifPresent }: PortBinding): readonly string[] {
    return ifPresent ? this.#firewall.addressesAt(hostIp) : [hostIp];
  }

  #reserve(binding: PortBinding): PortReservation {
    const { protocol, hostIp, hostPort } = binding;
    if (!bindsAllAddresses(hostIp) && !(isIP(hostIp) && isBindTarget(hostIp))) {
      throw new SwarmError(
        'SWM_INVALID_ARGUMENT',
        `cannot publish port ${hostPort} on ${hostIp}: specify a host address that is not link-local`,
      );
    }
    try {
      return this.#override.reserve(protocol, hostIp, hostPort);
    } catch (error) {
      const where = withPort(hostIp || '0.0.0.0', hostPort);
      if (isKernelError(error, 'EADDRINUSE')) {
        const message = `Bind for ${where} failed: port is already allocated`;
        throw new SwarmError('SWM_CONFLICT', message, { cause: error });
      }
      if (isKernelError(error, 'EMFILE')) {
        const { max, hint } = ENGINE_LIMITS.portDescriptors;
        const message = `Bind for ${where} failed: ${error.message}, the limit for published ports (${max}% of the daemon's open-file limit)`;
        throw new SwarmError('SWM_FAILED_PRECONDITION', message, { cause: error, hint });
      }
      if (isKernelError(error, 'EADDRNOTAVAIL')) {
        if (binding.ifPresent) return { port: hostPort, release: () => {} };
        throw new SwarmError(
          'SWM_INVALID_ARGUMENT',
          `Bind for ${where} failed: this host has no address ${hostIp}`,
          { cause: error },
        );
      }
      throw error;
    }
  }

  #holderOf({ protocol, hostPort }: PortBinding): string | undefined {
    for (const { name, bindings } of this.#owners.values()) {
      if (bindings.some((b) => b.protocol === protocol && b.hostPort === hostPort)) return name;
    }
    return this.#kernel.portOwner(HOST, protocol, hostPort);
  }
}

function restrictionOf(
  { protocol, hostPort, containerPort }: PortBinding,
  lists: AllowLists = {},
): { allow?: readonly string[] } {
  const listOf = (published: number) => lists[allowListKey(protocol, published, containerPort)];
  const allow = listOf(hostPort) ?? listOf(0);
  return allow?.length ? { allow } : {};
}

function isOutOfDescriptors(error: unknown): boolean {
  return isSwarmError(error) && isKernelError(error.cause, 'EMFILE');
}

function bindsAllAddresses(hostIp: string): boolean {
  return hostIp === '' || isUnspecifiedAddress(hostIp);
}

/** What is left to hold of a port on every address where nothing leads on by IPv6. */
function withoutIpv6(binding: PortBinding): PortBinding | undefined {
  if (binding.hostIp === ALL_IPV6) return undefined;
  return binding.hostIp === '' ? { ...binding, hostIp: ALL_IPV4 } : binding;
}
