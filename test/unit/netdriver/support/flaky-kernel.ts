import assert from 'node:assert/strict';
import type { Random } from '../../../../common/base/random.ts';
import {
  type IpvsOp,
  type IpvsService,
  KernelError,
  type LinkOp,
  type Netns,
} from '../../../../netdriver/kernel/types.ts';
import { FakeKernel } from './fake-kernel.ts';

/**
 * A kernel with IPVS whose writes fail at random, also halfway. It reports no changes, so that no drift check
 * hides a wrong plan.
 */
export class FlakyKernel extends FakeKernel {
  /** The probability that an operation fails. */
  failureRate = 0;
  failures = 0;
  readonly #random: Random;
  readonly #ipvs = new Map<string, IpvsService & { netns: Netns; weights: Map<string, number> }>();

  constructor(random: Random) {
    super();
    this.#random = random;
  }

  override deviceChanges(): readonly Netns[] {
    return [];
  }

  override peerChanges(): readonly Netns[] {
    return [];
  }

  override async apply(netns: Netns, ops: readonly LinkOp[]): Promise<void> {
    for (const op of ops) await this.#flaky(() => super.apply(netns, [op]));
  }

  override async tryApply(netns: Netns, ops: readonly LinkOp[]): Promise<void> {
    for (const op of ops) await this.#flaky(() => super.tryApply(netns, [op]));
  }

  /** A diff that nft refuses is a bug, even though the writer recovers from it. */
  readonly refusedScripts: unknown[] = [];

  override nft(netns: Netns, script: string): Promise<void> {
    return this.#flaky(() =>
      super.nft(netns, script).catch((e) => void this.refusedScripts.push(e)),
    );
  }

  override deleteFlows(): Promise<void> {
    return this.#flaky(async () => {});
  }

  override hasIpvs(): boolean {
    return true;
  }

  override ipvs(netns?: Netns): readonly IpvsService[] {
    return [...this.#ipvs.values()]
      .filter((service) => service.netns === netns)
      .map(({ mark, isIpv6, weights }) => ({ mark, isIpv6, weights: new Map(weights) }));
  }

  override async applyIpvs(netns: Netns, ops: readonly IpvsOp[]): Promise<void> {
    for (const op of ops) await this.#flaky(async () => this.#applyIpvs(netns, op));
  }

  #applyIpvs(netns: Netns, op: IpvsOp): void {
    if (op.op === 'set-timeout') return;
    const isIpv6 = 'address' in op ? op.address.includes(':') : op.isIpv6;
    const key = `${netns} ${op.mark} ${isIpv6}`;
    const service = this.#ipvs.get(key);
    assert.equal(service === undefined, op.op === 'add-service');
    if (op.op === 'add-service')
      this.#ipvs.set(key, { netns, mark: op.mark, isIpv6, weights: new Map() });
    else if (op.op === 'del-service') this.#ipvs.delete(key);
    else if (op.op === 'del-destination') service?.weights.delete(op.address);
    else service?.weights.set(op.address, op.weight);
  }

  /** Half of the failed operations have their effect all the same. */
  async #flaky(operation: () => Promise<void>): Promise<void> {
    const draw = this.#random.float();
    if (draw >= this.failureRate / 2) await operation();
    if (draw >= this.failureRate) return;
    this.failures += 1;
    throw new KernelError('EIO', 'told to fail');
  }
}
