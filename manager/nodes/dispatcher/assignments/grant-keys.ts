import { hkdfSync } from 'node:crypto';
import type { Random } from '../../../../common/base/random.ts';
import { GrantSigner } from '../../../../common/system/crypto/grants.ts';
import type { Cluster, GrantKey } from '../../../../proto/gen/swarm/objects.ts';
import {
  type Attempt,
  CLUSTER,
  type Controller,
  type ControllerComponents,
  type Key,
} from '../../../controller/controller.ts';
import type { WriteTx } from '../../../store/types.ts';

/**
 * What a node may say of a task that it has no more is believed for two periods at most, unless the
 * address or the service has a new holder: then it is not believed at once.
 */
export const GRANT_KEY_PERIOD_MS = 12 * 60 * 60 * 1000;
const SEED_BYTES = 32;
/** The next one, which nodes are to know before it is used; the one that signs; the one before. */
const KEYS_MAX = 3;

/** The seed of the key that signs now; undefined before the first keys are made. */
export function signingSeed(cluster: Cluster | undefined): Uint8Array | undefined {
  return cluster?.grantKeys[1]?.seed;
}

/** The public keys that nodes are to believe, 32 bytes each, in the order of the private ones. */
export function publicGrantKeys(cluster: Cluster | undefined): Buffer[] {
  return (cluster?.grantKeys ?? []).map(({ publicKey }) => publicKey);
}

/**
 * What nodes derive the keys of encrypted networks from, 32 bytes each, in the order of the private ones. Who
 * has them cannot sign a grant.
 */
export function espKeys(cluster: Cluster | undefined): Buffer[] {
  return (cluster?.grantKeys ?? []).map(({ seed }) =>
    Buffer.from(hkdfSync('sha256', seed, '', 'swarm-ts esp', SEED_BYTES)),
  );
}

export interface GrantKeyRotatorComponents extends ControllerComponents {
  readonly random: Random;
  readonly clusterId: string;
}

/**
 * Makes the keys that grants are signed with, and those of encrypted networks with them, and replaces the
 * oldest every twelve hours.
 */
export class GrantKeyRotator implements Controller {
  readonly name = 'grant-keys';
  readonly #components: GrantKeyRotatorComponents;

  constructor(components: GrantKeyRotatorComponents) {
    this.#components = components;
  }

  initialKeys(): Key[] {
    return [CLUSTER];
  }

  keysOf(): Key[] {
    return [];
  }

  async reconcile(_: Key, { wakeIn }: Attempt): Promise<void> {
    wakeIn(await this.#components.store.update((tx) => rotateGrantKeys(tx, this.#components)));
  }
}

/** Creates the first keys, or the next one if it is due. Returns the time until the next rotation. */
export function rotateGrantKeys(
  tx: WriteTx,
  { clusterId, clock, random }: GrantKeyRotatorComponents,
): number {
  const cluster = tx.get('cluster', clusterId);
  if (!cluster) return GRANT_KEY_PERIOD_MS;
  const old = cluster.grantKeys;
  // A key from the future was made by a clock that was wrong.
  const ageMs = Math.abs(clock.now() - (old[0]?.createdAt?.getTime() ?? 0));
  if (old.length >= 2 && ageMs < GRANT_KEY_PERIOD_MS) return GRANT_KEY_PERIOD_MS - ageMs;
  const newKey = (): GrantKey => {
    const seed = Buffer.from(random.bytes(SEED_BYTES));
    return { seed, publicKey: new GrantSigner(seed).publicKey, createdAt: new Date(clock.now()) };
  };
  const fresh = old.length < 2 ? [newKey(), newKey()] : [newKey()];
  tx.update('cluster', { ...cluster, grantKeys: [...fresh, ...old].slice(0, KEYS_MAX) });
  return GRANT_KEY_PERIOD_MS;
}
