import { Coalescer } from '../base/coalescer.ts';
import type { IpsecOp, SourcePolicy } from '../kernel/encryption.ts';
import { isKernelError, type Kernel } from '../kernel/types.ts';
import { type FilterState, PROBE_MARK } from './filter-rules.ts';

const OPS_PER_BATCH = 200;

type Wanted = Pick<FilterState, 'family' | 'port' | 'members'> | undefined;

/**
 * The VXLAN filter once more, as XFRM policies: a firewall reload flushes all nftables rules, also while the
 * daemon is down. A kernel without XFRM has only the rules.
 */
export class SourcePolicies {
  readonly #kernel: Kernel;
  readonly #writing = new Coalescer(() => this.#write());
  #wanted: Wanted;
  #mayExist = true;

  constructor(components: { readonly kernel: Kernel }) {
    this.#kernel = components.kernel;
  }

  /** The addresses that the kernel admits now, which a previous run may have set. */
  get members(): string[] {
    return this.#present()?.flatMap(({ source }) => source ?? []) ?? [];
  }

  /** Undefined removes all policies. */
  async set(wanted: Wanted): Promise<void> {
    this.#wanted = wanted;
    this.#mayExist ||= wanted !== undefined;
    await this.repair();
  }

  async repair(): Promise<void> {
    if (this.#mayExist) await this.#writing.run();
  }

  async #write(): Promise<void> {
    const wanted = this.#wanted;
    const present = this.#present();
    const ops = present ? policyOps(present, policiesOf(wanted)) : [];
    for (let at = 0; at < ops.length; at += OPS_PER_BATCH) {
      await this.#kernel.applyIpsec(ops.slice(at, at + OPS_PER_BATCH));
    }
    if (!wanted && !this.#wanted) this.#mayExist = false;
  }

  #present(): readonly SourcePolicy[] | undefined {
    try {
      return this.#kernel.sourcePolicies();
    } catch (error) {
      if (isKernelError(error, 'EPROTONOSUPPORT', 'EOPNOTSUPP', 'EPERM')) return undefined;
      throw error;
    }
  }
}

/** The one that blocks is last, so that it never applies to a member. */
function policiesOf(wanted: Wanted): SourcePolicy[] {
  if (!wanted) return [];
  const socket = { port: wanted.port, isIpv6: wanted.family === 'ip6' };
  const members = wanted.members.map((source) => ({ ...socket, source }));
  return [...members, { ...socket, mark: PROBE_MARK }, socket];
}

function policyOps(present: readonly SourcePolicy[], wanted: readonly SourcePolicy[]): IpsecOp[] {
  const keyOf = ({ isIpv6, mark, port, source }: SourcePolicy) =>
    `${isIpv6} ${port} ${source} ${mark}`;
  const [has, wants] = [new Set(present.map(keyOf)), new Set(wanted.map(keyOf))];
  const admits = ({ mark, source }: SourcePolicy) => Number((source ?? mark) !== undefined);
  return [
    ...wanted
      .filter((policy) => !has.has(keyOf(policy)))
      .map((policy) => ({ op: 'set-source-policy', ...policy }) as const),
    ...present
      .filter((policy) => !wants.has(keyOf(policy)))
      .sort((a, b) => admits(a) - admits(b))
      .map((policy) => ({ op: 'del-source-policy', ...policy }) as const),
  ];
}
