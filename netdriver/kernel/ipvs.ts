import { GenericFamily } from './generic-family.ts';
import type { Namespaces } from './namespaces.ts';
import {
  decodeDestination,
  decodeService,
  describeIpvs,
  dumpDestinations,
  dumpServices,
  ipvsRequest,
} from './netlink/ipvs.ts';
import type { IpvsOp, IpvsService, Netns } from './types.ts';

/** The balancer of Linux, which each namespace has to itself. */
export class Ipvs {
  readonly #family: GenericFamily;

  constructor(namespaces: Namespaces) {
    this.#family = new GenericFamily(namespaces, 'IPVS');
  }

  get isPossible(): boolean {
    return this.#family.isPossible;
  }

  services(netns: Netns): IpvsService[] {
    return this.#family.read(netns, (socket, family) => {
      const keys = socket
        .dump(dumpServices(family), 'listing IPVS services')
        .flatMap((body) => decodeService(body) ?? []);
      return keys.map((key) => {
        const bodies = socket.dump(dumpDestinations(family, key), 'listing IPVS destinations');
        return { ...key, weights: new Map(bodies.map((body) => decodeDestination(body, key))) };
      });
    });
  }

  async apply(netns: Netns, ops: readonly IpvsOp[]): Promise<void> {
    if (ops.length === 0) return;
    await this.#family.apply(netns, ops, { request: ipvsRequest, describe: describeIpvs });
  }
}
