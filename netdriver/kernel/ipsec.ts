import type { EspState, IpsecOp, SourcePolicy } from './encryption.ts';
import type { Namespaces } from './namespaces.ts';
import { ChangeFeed, ipsecRemovals } from './netlink/changes.ts';
import {
  decodeSourcePolicy,
  decodeState,
  describeIpsec,
  dumpPolicies,
  dumpStates,
  ipsecRequest,
} from './netlink/ipsec.ts';
import { NETLINK, NetlinkSocket } from './netlink/socket.ts';
import { HOST, type Netns } from './types.ts';

/** What a removal finds when somebody was faster. */
const GONE = ['ENOENT', 'ESRCH'];

/** States and policies of IPsec in the host's namespace. */
export class Ipsec {
  readonly #namespaces: Namespaces;
  readonly #removals: ChangeFeed;
  /** Kernels without it have no notifications either. */
  #isUsed = false;

  constructor(namespaces: Namespaces) {
    this.#namespaces = namespaces;
    this.#removals = new ChangeFeed(namespaces, ipsecRemovals);
  }

  async apply(ops: readonly IpsecOp[]): Promise<void> {
    if (ops.length === 0) return;
    const socket = this.#open();
    try {
      const describe = (index: number) => describeIpsec(ops[index] as IpsecOp);
      const results = await socket.requests(ops.map(ipsecRequest), describe);
      const failure = results.find((result, index) => {
        const isRemoval = ops[index]?.op.startsWith('del-');
        return result && !(isRemoval && GONE.includes(result.code));
      });
      if (failure) throw failure;
    } finally {
      socket.close();
    }
    this.#isUsed = true;
  }

  states(): EspState[] {
    const socket = this.#open();
    try {
      const bodies = socket.dump(dumpStates, 'listing IPsec states');
      return bodies.flatMap((body) => decodeState(body) ?? []);
    } finally {
      socket.close();
    }
  }

  sourcePolicies(): SourcePolicy[] {
    const socket = this.#open();
    try {
      const bodies = socket.dump(dumpPolicies, 'listing IPsec policies');
      return bodies.flatMap((body) => decodeSourcePolicy(body) ?? []);
    } finally {
      socket.close();
    }
  }

  /** The host's namespace, if it is asked for and others removed policies there: see `deviceChanges`. */
  changes(namespaces: readonly Netns[]): Netns[] {
    return this.#removals.read(namespaces.filter((name) => name === HOST && this.#isUsed));
  }

  #open(): NetlinkSocket {
    return this.#namespaces.inside(HOST, () => new NetlinkSocket(NETLINK.XFRM));
  }
}
