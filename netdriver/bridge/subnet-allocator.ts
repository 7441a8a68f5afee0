import { SwarmError } from '../../common/base/errors.ts';
import { newHexId } from '../../common/base/ids.ts';
import type { Random } from '../../common/base/random.ts';
import {
  canonicalIpv6,
  overlaps as ipv6Overlap,
  isOrdinal,
  ordinalsOf,
  pairedIpv6Of,
} from '../../common/net/dual-stack.ts';
import { numberedSubnet } from '../base/dual-stack.ts';
import { contains, ipOf, overlaps, parseCidr, subnetOf } from '../base/ipv4.ts';
import type { LocalNetwork, SubnetConfig } from '../base/types.ts';
import { defaultGateway, nextFreeSubnet } from './pools.ts';

interface Components {
  readonly random: Random;
  /** The bridges of this node: those have subnets. */
  readonly bridges: () => readonly LocalNetwork[];
  /** CIDR: what the host reaches without them. */
  readonly routesElsewhere: () => readonly string[];
}

/** What was asked for of a bridge's subnets. */
interface Wanted {
  readonly ipv4Disabled?: boolean | undefined;
  readonly ipv6?: boolean | undefined;
  readonly subnets: readonly Partial<SubnetConfig>[];
}

/** Decides the subnets of bridges: completes what was asked for, and refuses what is in the way of others. */
export class SubnetAllocator {
  readonly #components: Components;

  constructor(components: Components) {
    this.#components = components;
  }

  /** The subnets of a bridge, of which `spec` may leave all or some open. Throws for what cannot be. */
  complete(spec: Wanted): SubnetConfig[] {
    if (spec.ipv4Disabled) return this.#ipv6Alone(spec.subnets);
    const isIpv6 = ({ subnet = '' }: Partial<SubnetConfig>) => subnet.includes(':');
    const [wanted, ...more] = spec.subnets.filter(isIpv6);
    const ipv4 = spec.subnets.filter((subnet) => !isIpv6(subnet));
    const subnets = (ipv4.length > 0 ? ipv4 : [{}]).map((subnet) => this.#completeOne(subnet));
    if (!wanted && !spec.ipv6) return subnets;
    return [
      ...subnets.map((one) => ({ ...one, ipv6: this.ipv6For(one, wanted) })),
      ...more.map(unfit),
    ];
  }

  #ipv6Alone([wanted = {}, ...more]: readonly Partial<SubnetConfig>[]): SubnetConfig[] {
    const subnet = this.#ipv6Subnet(wanted.subnet);
    const ipv4 = ordinalsOf(subnet);
    const first = pairedIpv6Of(defaultGateway(ipv4), { ipv4, ipv6: subnet });
    const { gateway = first } = wanted;
    return [numberedSubnet({ ...wanted, subnet, gateway }), ...more.map(unfit)];
  }

  /** A unique local prefix (RFC 4193) where the user named none. */
  #ipv6Subnet(wanted: string | undefined): string {
    const [, one, two, three] = /^(..)(....)(....)/.exec(newHexId(this.#components.random)) ?? [];
    const subnet = wanted ?? `fd${one}:${two}:${three}::/64`;
    if (parseCidr(ordinalsOf(subnet)).prefix > 30) {
      const message = `invalid subnet ${subnet}: too small for any endpoint`;
      throw new SwarmError('SWM_INVALID_ARGUMENT', message);
    }
    this.#checkFree(subnet, ({ ipv6 }) => ipv6 && ipv6Overlap(ipv6.subnet, subnet));
    return subnet;
  }

  /** The IPv6 half of a subnet: the one that is `wanted`, or a new one. */
  ipv6For(
    { subnet: ipv4 }: SubnetConfig,
    wanted: Partial<SubnetConfig> = {},
  ): NonNullable<SubnetConfig['ipv6']> {
    const { gateway, range, reserved } = wanted;
    const subnet = this.#ipv6Subnet(wanted.subnet);
    const first = pairedIpv6Of(defaultGateway(ipv4), { ipv4, ipv6: subnet });
    return {
      subnet,
      gateway: gateway ? canonicalIpv6(gateway) : first,
      ...(range ? { range } : {}),
      ...(reserved ? { reserved } : {}),
    };
  }

  /** Fills in what the user left open and refuses what cannot be. */
  #completeOne(wanted: Partial<SubnetConfig>): SubnetConfig {
    if (!wanted.subnet) return this.free();
    const subnet = checkedSubnet(wanted.subnet);
    this.#checkFree(subnet, (other) => overlaps(other.subnet, subnet));
    const gateway = ipOf(wanted.gateway || defaultGateway(subnet));
    for (const inside of [gateway, ...(wanted.range ? [ipOf(wanted.range)] : [])]) {
      if (contains(subnet, inside)) continue;
      throw new SwarmError('SWM_INVALID_ARGUMENT', `${inside} is not in the subnet ${subnet}`);
    }
    return {
      subnet,
      gateway,
      ...(wanted.range ? { range: subnetOf(wanted.range) } : {}),
      ...(wanted.reserved ? { reserved: wanted.reserved } : {}),
    };
  }

  #checkFree(subnet: string, touches: (other: SubnetConfig) => boolean | undefined): void {
    const other = this.#components.bridges().find(({ subnets }) => subnets.some(touches));
    if (!other) return;
    const message = 'invalid pool request: Pool overlaps with other one on this address space';
    throw new SwarmError('SWM_PERMISSION_DENIED', message, {
      hint: `${subnet} overlaps network ${other.name}; choose another --subnet.`,
    });
  }

  /** The next of the local pools that neither a network nor a route of the host touches. */
  free(except?: string): SubnetConfig {
    const networks = this.#components.bridges().filter((network) => network.id !== except);
    const used = [...networks.flatMap((n) => n.subnets.map((s) => s.subnet)), ...this.#onHost()];
    const subnet = nextFreeSubnet(used);
    if (!subnet) {
      throw new SwarmError(
        'SWM_RESOURCE_EXHAUSTED',
        'all predefined address pools have been fully subnetted',
        { hint: 'Specify a --subnet, or remove unused networks.' },
      );
    }
    return { subnet, gateway: defaultGateway(subnet) };
  }

  /** The host has got a route of its own to where the network is. */
  isTaken(network: LocalNetwork): boolean {
    const others = this.#onHost();
    return network.subnets.some((s) => others.some((other) => overlaps(s.subnet, other)));
  }

  #onHost(): string[] {
    return this.#components.routesElsewhere().filter((to) => !to.includes(':'));
  }
}

/** More than one of a family is refused. */
function unfit({ subnet = '' }: Partial<SubnetConfig>): SubnetConfig {
  return { subnet, gateway: '' };
}

function checkedSubnet(text: string): string {
  try {
    if (parseCidr(text).prefix > 30) throw new RangeError(`${text} is too small for any endpoint`);
    if (isOrdinal(text)) throw new RangeError('addresses in 0.0.0.0/8 are reserved');
    return subnetOf(text);
  } catch (error) {
    throw new SwarmError(
      'SWM_INVALID_ARGUMENT',
      `invalid subnet ${text}: ${(error as Error).message}`,
    );
  }
}
