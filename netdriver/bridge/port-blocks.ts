import { groupBy } from '../../common/base/group-by.ts';
import { Contributions } from '../base/contributions.ts';
import type { HostPort } from './port-rules.ts';

/** Ports merge into ranges only within a block of this size, which bounds the cost of a change. */
const BLOCK_SIZE = 64;

/** Blocks per step of paced work. */
export const BLOCKS_PER_STEP = 4;

/** The ports of several owners, in blocks of consecutive numbers. */
export class PortBlocks {
  readonly #owners = new Map<string, readonly HostPort[]>();
  readonly #blocks = new Contributions<readonly HostPort[]>();

  get isEmpty(): boolean {
    return this.#owners.size === 0;
  }

  /** Replaces the owner's ports. Returns the blocks that it had or has ports in. */
  set(owner: string, ports: readonly HostPort[]): string[] {
    if (ports.length > 0) this.#owners.set(owner, ports);
    else this.#owners.delete(owner);
    const blocks = groupBy(
      ports,
      (port) => `${port.protocol} ${Math.floor(port.hostPort / BLOCK_SIZE)}`,
    );
    return this.#blocks.set(owner, blocks);
  }

  of(owner: string): readonly HostPort[] {
    return this.#owners.get(owner) ?? [];
  }

  at(block: string): HostPort[] {
    return this.#blocks.get(block).flat();
  }

  owners(): string[] {
    return [...this.#owners.keys()];
  }
}
