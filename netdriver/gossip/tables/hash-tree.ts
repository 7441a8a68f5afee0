import { createHash } from 'node:crypto';
import type { BucketHash, OwnerDigest } from '../../../proto/gen/swarm/gossip.ts';
import { hashOf } from './entry.ts';

const BUCKETS = 64;
const HASH_BYTES = 16;

interface Bucket {
  readonly owners: Map<string, OwnerDigest>;
  hash: Buffer | undefined;
}

/** The buckets that an exchange is limited to; undefined for all. */
export type Buckets = ReadonlySet<number> | undefined;

/**
 * A Merkle tree over signed statements: a digest per owner, a hash per bucket of owners, and a root.
 * The upper levels are cryptographic, so that an owner cannot cancel out another's differences.
 */
export class HashTree {
  readonly #buckets = new Map<number, Bucket>();
  #root: Buffer | undefined;

  add(owner: string, sealed: Buffer): void {
    this.#toggle(owner, sealed, 1);
  }

  remove(owner: string, sealed: Buffer): void {
    this.#toggle(owner, sealed, -1);
  }

  root(): Buffer {
    this.#root ??= sha256(this.bucketHashes().map(({ hash }) => hash));
    return this.#root;
  }

  /** Of the buckets that are not empty, in order. */
  bucketHashes(): BucketHash[] {
    return [...this.#buckets]
      .sort(([a], [b]) => a - b)
      .map(([index, bucket]) => {
        bucket.hash ??= hashOfOwners(bucket.owners.values());
        return { index, hash: bucket.hash };
      });
  }

  differingBuckets(theirs: readonly BucketHash[]): number[] {
    const others = new Map(theirs.map(({ hash, index }) => [index, hash]));
    const ours = this.bucketHashes().filter(({ hash, index }) => !others.get(index)?.equals(hash));
    const lacking = [...others.keys()].filter((i) => i < BUCKETS && !this.#buckets.has(i));
    return [...ours.map(({ index }) => index), ...lacking];
  }

  owners(only?: Buckets): OwnerDigest[] {
    return [...this.#buckets].flatMap(([index, { owners }]) =>
      !only || only.has(index) ? [...owners.values()] : [],
    );
  }

  #toggle(owner: string, sealed: Buffer, count: 1 | -1): void {
    const index = bucketOf(owner);
    const bucket = this.#buckets.get(index) ?? { owners: new Map(), hash: undefined };
    const { hash = 0, rows = 0 } = bucket.owners.get(owner) ?? {};
    const digest = { owner, rows: rows + count, hash: (hash ^ hashOf(sealed)) >>> 0 };
    if (digest.rows > 0) bucket.owners.set(owner, digest);
    else bucket.owners.delete(owner);
    if (bucket.owners.size > 0) this.#buckets.set(index, bucket);
    else this.#buckets.delete(index);
    bucket.hash = undefined;
    this.#root = undefined;
  }
}

/** Part of the wire protocol. Node ids are random, so a simple hash spreads them. */
function bucketOf(owner: string): number {
  let hash = 0;
  for (let i = 0; i < owner.length; i++) hash = (31 * hash + owner.charCodeAt(i)) % BUCKETS;
  return hash;
}

function hashOfOwners(owners: Iterable<OwnerDigest>): Buffer {
  return sha256(Array.from(owners, ({ hash, owner, rows }) => `${owner} ${rows} ${hash}\n`).sort());
}

function sha256(parts: readonly (Buffer | string)[]): Buffer {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part);
  return hash.digest().subarray(0, HASH_BYTES);
}
