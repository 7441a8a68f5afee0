import { hkdfSync } from 'node:crypto';
import type { Clock } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { TriggerLoop } from '../../common/async/trigger-loop.ts';
import { GrantSigner } from '../../common/crypto/grants.ts';
import { errorMessage } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import type { Random } from '../../common/random.ts';
import type { Cluster, GrantKey } from '../../proto/gen/swarm/objects.ts';
import type { Store } from '../store/types.ts';

/**
 * What a node may say of a task that it has no more is believed for two periods at most, unless the
 * address or the service has a new holder: then it is not believed at once.
 */
export const GRANT_KEY_PERIOD_MS = 12 * 60 * 60 * 1000;
const RETRY_MS = 60_000;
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

export interface GrantKeyRotatorComponents {
  readonly store: Store;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/**
 * Makes the keys that grants are signed with, and those of encrypted networks with them, and replaces the
 * oldest every twelve hours.
 */
export class GrantKeyRotator implements Startable {
  readonly #components: GrantKeyRotatorComponents;
  readonly #clusterId: string;
  readonly #loop: TriggerLoop;

  constructor(components: GrantKeyRotatorComponents, init: { clusterId: string }) {
    this.#components = components;
    this.#clusterId = init.clusterId;
    this.#loop = new TriggerLoop(components, {
      act: () => this.#act(),
      retryMs: RETRY_MS,
      onFailure: (error) => {
        const details = { err: errorMessage(error) };
        components.logger.warn(details, 'failed to rotate the grant keys');
      },
    });
  }

  /** Resolves when there are keys: the first tasks are assigned with them. */
  async start(): Promise<void> {
    await this.#act();
    await this.#loop.start();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  async #act(): Promise<void> {
    const { store } = this.#components;
    const keys = store.view((tx) => tx.get('cluster', this.#clusterId))?.grantKeys ?? [];
    if (keys.length < 2 || this.#age(keys) >= GRANT_KEY_PERIOD_MS) {
      await store.update((tx) => {
        const cluster = tx.get('cluster', this.#clusterId);
        if (!cluster) return;
        const old = cluster.grantKeys;
        const fresh = old.length < 2 ? [this.#newKey(), this.#newKey()] : [this.#newKey()];
        const grantKeys = [...fresh, ...old].slice(0, KEYS_MAX);
        tx.update('cluster', { ...cluster, grantKeys });
      });
    }
    const next = store.view((tx) => tx.get('cluster', this.#clusterId))?.grantKeys ?? [];
    this.#loop.fireIn(GRANT_KEY_PERIOD_MS - this.#age(next));
  }

  /** Of the newest key, in milliseconds; a key from the future was made by a clock that was wrong. */
  #age([newest]: readonly GrantKey[]): number {
    return Math.abs(this.#components.clock.now() - (newest?.createdAt?.getTime() ?? 0));
  }

  #newKey(): GrantKey {
    const { random, clock } = this.#components;
    const seed = Buffer.from(random.bytes(SEED_BYTES));
    const { publicKey } = new GrantSigner(seed);
    return { seed, publicKey, createdAt: new Date(clock.now()) };
  }
}
