import { errorMessage } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import { withPort } from '../../common/net/ip-port.ts';
import type { PortOverride } from '../bridge/port-override.ts';
import { type HostPort, portRanges } from '../bridge/port-rules.ts';
import { isKernelError, type PortReservation } from '../kernel/types.ts';

/** Longer runs of ports are not held: a socket for each of thousands would cost more than it is good for. */
const HELD_RANGE_MAX = 16;
/** Bounds the node description, which is replicated. */
const REPORTED_PORTS_MAX = 32;

interface Components {
  readonly portOverride: PortOverride;
  readonly logger: Logger;
}

/**
 * Binds the published ports of the host, by block (see `PortBlocks`). That only keeps other programs away; the
 * rules work without it, so a port that is taken is a warning.
 */
export class PortHolder {
  readonly #components: Components;
  /** By block, then port. */
  readonly #held = new Map<string, Map<string, PortReservation>>();
  /** By block, the ports that could not be bound: `8080/tcp` if in use, '' after another error. */
  readonly #taken = new Map<string, Map<string, string>>();
  #portsInUse: readonly string[] = [];
  #listener: () => void = () => {};

  constructor(components: Components) {
    this.#components = components;
  }

  /** Published ports that something else on the host has bound, as `8080/tcp`. */
  get portsInUse(): readonly string[] {
    return this.#portsInUse;
  }

  /** The blocks with a port that could not be bound. */
  get incomplete(): Iterable<string> {
    return this.#taken.keys();
  }

  onPortsInUse(listener: () => void): void {
    this.#listener = listener;
  }

  /** Releases the ports of a block that `hold` would not bind. */
  releaseExcept(block: string, ports: readonly HostPort[]): void {
    const wanted = new Set(heldOf(ports).map(keyOf));
    const held = this.#held.get(block);
    for (const [key, reservation] of held ?? []) {
      if (wanted.has(key)) continue;
      reservation.release();
      held?.delete(key);
    }
  }

  releaseAll(): void {
    for (const block of this.#held.keys()) this.releaseExcept(block, []);
  }

  /** `ports` are all of the block. Call `report` afterwards. */
  hold(block: string, ports: readonly HostPort[]): void {
    const { portOverride, logger } = this.#components;
    const held = this.#held.get(block) ?? new Map<string, PortReservation>();
    const taken = new Map<string, string>();
    this.#held.set(block, held);
    for (const port of heldOf(ports)) {
      const { protocol, hostIp, hostPort } = port;
      const key = keyOf(port);
      if (held.has(key)) continue;
      try {
        held.set(key, portOverride.reserve(protocol, hostIp, hostPort));
      } catch (error) {
        // Not an address of this node, or not now.
        if (isKernelError(error, 'EADDRNOTAVAIL')) continue;
        taken.set(key, isKernelError(error, 'EADDRINUSE') ? `${hostPort}/${protocol}` : '');
        if (this.#taken.get(block)?.has(key)) continue;
        logger.warn(
          { port: key, error: errorMessage(error) },
          'a host process listens on a port that the swarm publishes, and will not receive its traffic',
        );
      }
    }
    if (taken.size > 0) this.#taken.set(block, taken);
    else this.#taken.delete(block);
  }

  /** Updates `portsInUse`. */
  report(): void {
    const all = [...this.#taken.values()].flatMap((taken) => [...taken.values()]);
    const inUse = [...new Set(all)].filter(Boolean).slice(0, REPORTED_PORTS_MAX);
    if (inUse.join() === this.#portsInUse.join()) return;
    this.#portsInUse = inUse;
    this.#listener();
  }
}

function heldOf(ports: readonly HostPort[]): HostPort[] {
  return portRanges(ports)
    .filter(({ length }) => length <= HELD_RANGE_MAX)
    .flat();
}

/** As messages name it: `80/tcp`, `10.0.0.5:80/tcp`. */
function keyOf({ protocol, hostIp, hostPort }: HostPort): string {
  return `${hostIp ? withPort(hostIp, hostPort) : hostPort}/${protocol}`;
}
