import { isIP } from 'node:net';
import { isSwarmError, SwarmError } from '../../common/errors.ts';
import { withPort } from '../../common/ip-port.ts';
import { isPlace } from '../../common/published-ports.ts';
import { HOST, isKernelError, type Kernel, type PortReservation } from '../kernel/types.ts';
import type { PortBinding } from '../types.ts';
import type { HostFirewall } from './host-firewall.ts';

interface Owner {
  /** As messages name it: `container web (0123456789ab)`. */
  readonly name: string;
  readonly bindings: readonly PortBinding[];
  readonly reservations: readonly PortReservation[];
}

/**
 * Ports of the host that lead into containers. A port is held by a listening socket from its
 * reservation to its release, so that no other program can take it and find it dead.
 */
export class PortPublisher {
  readonly #kernel: Kernel;
  readonly #firewall: HostFirewall;
  readonly #owners = new Map<string, Owner>();

  constructor(components: { kernel: Kernel; firewall: HostFirewall }) {
    this.#kernel = components.kernel;
    this.#firewall = components.firewall;
  }

  /** All or nothing; answers with the host ports filled in. Throws SWM_CONFLICT that names who. */
  reserve(id: string, name: string, wanted: readonly PortBinding[]): readonly PortBinding[] {
    const reservations: PortReservation[] = [];
    const bindings: PortBinding[] = [];
    try {
      for (const binding of wanted) {
        const found = this.#reserveFirst(binding);
        reservations.push(...found);
        const { hostPortEnd: _, ...rest } = binding;
        bindings.push({ ...rest, hostPort: found[0]?.port ?? binding.hostPort });
      }
    } catch (error) {
      for (const reservation of reservations) reservation.release();
      throw error;
    }
    if (bindings.length > 0) this.#owners.set(id, { name, bindings, reservations });
    return bindings;
  }

  /**
   * Leads the owner's ports to its address of each family; '' leads them nowhere, still reserved.
   */
  async publish(id: string, targetIp: string, targetIpv6 = ''): Promise<void> {
    const bindings = this.#owners.get(id)?.bindings ?? [];
    const leadTo = (target: string, some: readonly PortBinding[]) =>
      (target ? some : []).map((binding) => ({
        protocol: binding.protocol,
        hostIp: isAnywhere(binding.hostIp) ? '' : binding.hostIp,
        hostPort: binding.hostPort,
        targetIp: target,
        targetPort: binding.containerPort,
      }));
    const ofIpv6 = bindings.filter(({ hostIp }) => hostIp !== '0.0.0.0');
    await this.#firewall.setPorts(id, [
      ...leadTo(targetIp, bindings),
      ...leadTo(targetIpv6, ofIpv6),
    ]);
  }

  async release(id: string): Promise<void> {
    const owner = this.#owners.get(id);
    if (!owner) return;
    await this.publish(id, '');
    this.#owners.delete(id);
    for (const reservation of owner.reservations) reservation.release();
  }

  /** Forgets the sockets, for a daemon that goes and leaves its containers running. */
  stop(): void {
    for (const owner of this.#owners.values()) {
      for (const reservation of owner.reservations) reservation.release();
    }
    this.#owners.clear();
  }

  /** The port, or the first of its range that is free on all of its addresses. */
  #reserveFirst(binding: PortBinding): PortReservation[] {
    const { hostIp, hostPort, hostPortEnd } = binding;
    if (hostPortEnd === undefined) return this.#reserveAll(binding);
    for (let port = hostPort; port <= hostPortEnd; port++) {
      try {
        return this.#reserveAll({ ...binding, hostPort: port });
      } catch (error) {
        if (!isSwarmError(error, 'SWM_CONFLICT')) throw error;
      }
    }
    const where = `${hostIp || '0.0.0.0'}:${hostPort}-${hostPortEnd}`;
    throw new SwarmError('SWM_CONFLICT', `Bind for ${where} failed: all ports are allocated`);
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
    if (!isAnywhere(hostIp) && !(isIP(hostIp) && isPlace(hostIp))) {
      throw new SwarmError(
        'SWM_INVALID_ARGUMENT',
        `cannot publish port ${hostPort} on ${hostIp}: name an address of this host that is not link-local`,
      );
    }
    try {
      const address = isAnywhere(hostIp) ? '' : hostIp;
      return this.#kernel.reservePort(HOST, protocol, address, hostPort);
    } catch (error) {
      const where = withPort(hostIp || '0.0.0.0', hostPort);
      if (isKernelError(error, 'EADDRINUSE')) {
        const who = this.#holderOf(binding);
        throw new SwarmError(
          'SWM_CONFLICT',
          `Bind for ${where} failed: port is already allocated${who ? ` by ${who}` : ''}`,
          { cause: error },
        );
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

function isAnywhere(hostIp: string): boolean {
  return hostIp === '' || hostIp === '0.0.0.0' || hostIp === '::';
}
