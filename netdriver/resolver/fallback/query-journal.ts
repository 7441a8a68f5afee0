import { closeSync, ftruncateSync, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import type { PendingQuery } from '../resolver.ts';

/** A new layout needs a new name. */
const FILE = 'queries.v1';
const SLOT_BYTES = 1_024;
const SLOTS_MAX = 1_024;

/**
 * The UDP queries that the daemon is forwarding, so that the fallback resolver can answer them after a crash. Each
 * slot of the file begins with a line of JSON, or an empty line. A query that is not recorded is left to its
 * client's retry.
 */
export class QueryJournal {
  #fd: number | undefined;
  readonly #free: number[] = [];
  #slots = 0;

  /** Discards the previous daemon's entries. */
  constructor(directory: string) {
    this.#fd = openSync(join(directory, FILE), 'w', 0o600);
  }

  /** Returns a function that removes the entry. */
  add({ containerId, from: { address, port }, data }: PendingQuery): () => void {
    const line = `${JSON.stringify([containerId, address, port, data.toString('base64')])}\n`;
    const isFull = this.#free.length === 0 && this.#slots === SLOTS_MAX;
    if (isFull || line.length > SLOT_BYTES) return () => {};
    const slot = this.#free.pop() ?? this.#slots++;
    this.#write(slot, line);
    return () => {
      this.#write(slot, '\n');
      this.#free.push(slot);
    };
  }

  /** Discards the entries: a daemon that stops answers them itself. */
  close(): void {
    if (this.#fd === undefined) return;
    ftruncateSync(this.#fd);
    closeSync(this.#fd);
    this.#fd = undefined;
  }

  #write(slot: number, line: string): void {
    try {
      if (this.#fd !== undefined) writeSync(this.#fd, line, slot * SLOT_BYTES);
    } catch {
      // A full disk must not fail the lookup.
    }
  }
}

export function readQueryJournal(directory: string): PendingQuery[] {
  const queries: PendingQuery[] = [];
  try {
    const text = readFileSync(join(directory, FILE), 'latin1');
    for (let at = 0; at < text.length; at += SLOT_BYTES) {
      if (text[at] !== '[') continue;
      const [containerId, address, port, data] = JSON.parse(text.slice(at, text.indexOf('\n', at)));
      queries.push({ containerId, from: { address, port }, data: Buffer.from(data, 'base64') });
    }
  } catch {
    // Missing or torn: the clients retry.
  }
  return queries;
}
