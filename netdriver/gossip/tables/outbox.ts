import { append } from '../../../common/base/group-by.ts';
import { ClusterGossip, GossipRows } from '../../../proto/gen/swarm/gossip.ts';
import { CLUSTER_TOPIC, MESSAGES_PER_TICK, networkTopic, PIECE_BYTES_MAX } from '../constants.ts';
import type { Entry } from './entry.ts';

/** One gossipsub message, and its content for peers that need a push. */
export interface Publication {
  readonly topic: string;
  readonly data: Uint8Array;
  readonly members?: Buffer[];
  readonly networkId?: string;
  readonly rows?: Buffer[];
}

/** What goes out with the next tick: one message per network, in pieces if need be. */
export class Outbox {
  readonly #onAdded: () => void;
  readonly #rows = new Map<string, Entry[]>();
  #statement: Buffer | undefined;
  #unreachable = new Set<string>();

  constructor(events: { readonly added: () => void }) {
    this.#onAdded = events.added;
  }

  get isEmpty(): boolean {
    return !this.#statement && this.#rows.size === 0 && this.#unreachable.size === 0;
  }

  addRows(rows: readonly Entry[]): void {
    for (const row of rows) {
      append(this.#rows, row.networkId, row);
    }
    this.#onAdded();
  }

  /** What this node says of itself: only the last counts. */
  setStatement(sealed: Buffer): void {
    this.#statement = sealed;
    this.#onAdded();
  }

  addUnreachable(nodeId: string): void {
    this.#unreachable.add(nodeId);
    this.#onAdded();
  }

  /** Networks for which there is no room in this tick wait for the next. */
  flush(publish: (publication: Publication) => void): void {
    const members = this.#statement ? [this.#statement] : [];
    const unreachable = [...this.#unreachable];
    this.#statement = undefined;
    this.#unreachable = new Set();
    let messages = 1;
    if (members.length + unreachable.length > 0) {
      const data = ClusterGossip.encode({ members, unreachable }).finish();
      publish({ topic: CLUSTER_TOPIC, data, members });
    }
    for (const [networkId, list] of this.#rows) {
      if (messages >= MESSAGES_PER_TICK) return;
      this.#rows.delete(networkId);
      for (const rows of inPieces(newestOnly(list))) {
        const data = GossipRows.encode({ rows }).finish();
        publish({ topic: networkTopic(networkId), data, networkId, rows });
        messages += 1;
      }
    }
  }
}

/** Of several writes to one row within a tick only the last is worth sending. */
function newestOnly(rows: readonly Entry[]): Buffer[] {
  const newest = new Map(rows.map((row) => [`${row.table}/${row.key}`, row.sealed]));
  return [...newest.values()];
}

/** Lists of `PIECE_BYTES_MAX` or less, unless a single row is longer. */
export function* inPieces(rows: readonly Buffer[]): Generator<Buffer[]> {
  let piece: Buffer[] = [];
  let bytes = 0;
  for (const row of rows) {
    if (piece.length > 0 && bytes + row.length > PIECE_BYTES_MAX) {
      yield piece;
      piece = [];
      bytes = 0;
    }
    piece.push(row);
    bytes += row.length;
  }
  if (piece.length > 0) yield piece;
}
