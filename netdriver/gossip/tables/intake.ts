import { type Pacing, TimeSlices } from '../../../common/async/time-slices.ts';
import { TokenBuckets } from '../../../common/async/token-bucket.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import type { RateLimitedLog } from '../../base/rate-limited-log.ts';
import { type Entry, openEntry } from './entry.ts';
import type { Keyring } from './keyring.ts';
import {
  type Announcement,
  type NetworkMembership,
  openAnnouncement,
} from './network-membership.ts';
import { ChangeList, type Changes, type Tables } from './tables.ts';

/** Signatures that were none, by who sent them. Each costs a check, and an honest node sends none. */
const FORGERIES = { burst: 50, perSecond: 1 };
/** Rows and statements by who signed them: a node may write all that it may have, and then go on. */
const WRITES = { burst: 20_000, perSecond: 200 };

export interface IntakeComponents extends Pacing {
  readonly keyring: Keyring;
  readonly tables: Tables;
  readonly membership: NetworkMembership;
  readonly rejections: RateLimitedLog;
}

export interface IntakeEvents {
  changed(changes: Changes): void;
  /** A row that this node wrote is to be sent out, since others had it wrong. */
  corrected(row: Entry): void;
  /** Others have an outdated statement of this node, with a higher version than its present one. */
  misquoted(statement: Announcement): void;
}

/**
 * What other nodes send is taken in here: all that is signed by the node that it is about, and new. A
 * bad piece is left out, and its sender logged; it costs no other piece.
 */
export class Intake {
  readonly #parts: IntakeComponents;
  readonly #selfId: string;
  readonly #events: IntakeEvents;
  readonly #forgeries: TokenBuckets;
  readonly #writes: TokenBuckets;
  /**
   * Rows that came from their owner itself. Their signature matters only to those to whom this node
   * passes them on, and most are never passed on.
   */
  readonly #unproven = new WeakSet<Entry>();
  #stopped = false;

  constructor(components: IntakeComponents, init: { selfId: string; events: IntakeEvents }) {
    this.#parts = components;
    this.#selfId = init.selfId;
    this.#events = init.events;
    this.#forgeries = new TokenBuckets(components.clock, FORGERIES);
    this.#writes = new TokenBuckets(components.clock, WRITES);
  }

  /** What is being read is dropped. */
  stop(): void {
    this.#stopped = true;
  }

  keep(nodeIds: ReadonlySet<string>): void {
    this.#forgeries.keep(nodeIds);
    this.#writes.keep(nodeIds);
  }

  /** Returns the nodes that they are about. */
  async statements(from: string, list: readonly Uint8Array[]): Promise<ReadonlySet<string>> {
    const nodeIds = new Set<string>();
    const slices = new TimeSlices(this.#parts, 'gossip: statements');
    for (const sealed of list) {
      this.#leniently(from, () => {
        const statement = openAnnouncement(sealed);
        nodeIds.add(statement.nodeId);
        this.#takeStatement(from, statement);
      });
      if (slices.isUsedUp) await slices.next();
      if (this.#stopped) break;
    }
    return nodeIds;
  }

  /** Returns how many were news. */
  async rows(from: string, list: readonly Uint8Array[]): Promise<number> {
    const slices = new TimeSlices(this.#parts, 'gossip: rows');
    let news = 0;
    let changes = new ChangeList();
    for (const sealed of list) {
      this.#leniently(from, () => {
        if (this.#takeRow(from, openEntry(sealed), changes)) news += 1;
      });
      if (!slices.isUsedUp) continue;
      this.#events.changed(changes.byNetwork);
      changes = new ChangeList();
      await slices.next();
      if (this.#stopped) return news;
    }
    this.#events.changed(changes.byNetwork);
    return news;
  }

  /** Those of the rows that others will accept from this node, as they travel. */
  async provable(rows: readonly Entry[]): Promise<Buffer[]> {
    const { rejections, keyring, tables } = this.#parts;
    const slices = new TimeSlices(this.#parts, 'gossip: signatures');
    const good: Buffer[] = [];
    for (const row of rows) {
      if (!this.#unproven.has(row) || keyring.isSealed('row', row.owner, row.sealed)) {
        this.#unproven.delete(row);
        good.push(row.sealed);
      } else {
        rejections.add(row.owner, 'invalid signature on its own entry');
        this.#events.changed(tables.expel(row));
      }
      if (slices.isUsedUp) await slices.next();
    }
    return good;
  }

  /** For relaying: takes the statements in, and returns this node's verified copies of them. */
  async verifiedStatements(from: string, list: readonly Uint8Array[]): Promise<Buffer[]> {
    const nodeIds = await this.statements(from, list);
    return [...nodeIds].flatMap((nodeId) => this.#parts.membership.get(nodeId)?.sealed ?? []);
  }

  /** For relaying: the rows with a valid signature, on any network. Nothing is stored. */
  async verifiedRows(from: string, list: readonly Uint8Array[]): Promise<Buffer[]> {
    const slices = new TimeSlices(this.#parts, 'gossip: signatures');
    const good: Buffer[] = [];
    for (const each of list) {
      this.#leniently(from, () => {
        const { owner, sealed } = openEntry(each);
        if (!this.#parts.keyring.knows(owner)) return;
        // Charged to the sender: replaying an owner's rows must not use up the owner's allowance.
        if (!this.#writes.spend(from)) throw new Error('write rate limit exceeded');
        if (this.#isSigned('row', from, owner, sealed)) good.push(sealed);
      });
      if (slices.isUsedUp) await slices.next();
    }
    return good;
  }

  #leniently(from: string, take: () => void): void {
    try {
      take();
    } catch (error) {
      this.#parts.rejections.add(from, errorMessage(error));
    }
  }

  #takeStatement(from: string, statement: Announcement): void {
    const { membership, tables } = this.#parts;
    const { nodeId } = statement;
    if (!this.#parts.keyring.knows(nodeId) || !membership.isNews(statement)) return;
    if (!this.#isGenuine('member', from, nodeId, statement.sealed)) return;
    if (nodeId === this.#selfId) this.#events.misquoted(statement);
    else {
      membership.set(statement);
      this.#events.changed(tables.dropVoid(nodeId));
    }
  }

  /** True when the row was news. */
  #takeRow(from: string, row: Entry, changes: ChangeList): boolean {
    const { keyring, tables } = this.#parts;
    // No complaint about nodes that are no members: not all hear of changes at once.
    if (!keyring.knows(row.owner) || !tables.isNews(row)) return false;
    if (!tables.isWithinQuota(row)) throw new Error(`node ${row.owner} has too many entries`);
    if (from === row.owner) {
      if (!this.#writes.spend(from)) throw new Error('write rate limit exceeded');
      this.#unproven.add(row);
    } else if (!this.#isGenuine('row', from, row.owner, row.sealed)) return false;
    if (row.owner === this.#selfId) {
      const correction = tables.correct(row);
      if (correction) this.#events.corrected(correction);
      return true;
    }
    const change = tables.accept(row);
    if (change) changes.add(row.networkId, change);
    return true;
  }

  #isGenuine(purpose: 'member' | 'row', from: string, author: string, sealed: Buffer): boolean {
    if (!this.#forgeries.has(from)) return false;
    if (!this.#writes.has(author)) throw new Error(`node ${author} exceeded the write rate limit`);
    return this.#isSigned(purpose, from, author, sealed) && this.#writes.spend(author);
  }

  #isSigned(purpose: 'member' | 'row', from: string, author: string, sealed: Buffer): boolean {
    if (!this.#forgeries.has(from)) return false;
    if (this.#parts.keyring.isSealed(purpose, author, sealed)) return true;
    this.#forgeries.spend(from);
    throw new Error(`invalid signature for node ${author}`);
  }
}
