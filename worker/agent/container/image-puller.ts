import { unlessAborted } from '../../../common/async/abort.ts';
import type { Clock } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import { Listeners } from '../../../common/async/listeners.ts';
import { errorMessage, isSwarmError } from '../../../common/base/errors.ts';
import { errorCode } from '../../../common/base/system-errors.ts';
import { decodeRegistryAuth } from '../../../common/docker/images/registry-auth.ts';
import { checkImageOwner } from '../../../common/docker/images/uploaded-images.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { TaskReason } from '../../../proto/gen/swarm/types.ts';
import { causesOf, failedFor } from '../../engine/failure-reason.ts';
import type { ImageDetail, ImagesApi, PullState, RegistryAuth } from '../../engine/types.ts';
import { NoMatchingPlatform } from '../../runtime/image/transfer/select-manifest.ts';

export interface ImagePullerComponents {
  readonly images: ImagesApi;
  readonly clock: Clock;
  readonly logger: Logger;
}

type Listener = (pullState: PullState) => void;

interface Pull {
  readonly done: Promise<string>;
  readonly listeners: Listeners<[PullState]>;
}

/** An answer of the registry counts this long, so that the replicas of a service ask once. */
const FRESH_MS = 10_000;
/** An image that is here already is not held up by a registry that does not answer. */
const REGISTRY_TIMEOUT_MS = 5_000;
/** A rate limit counts as an outage. */
const OUTAGE = ['SWM_UNAVAILABLE', 'SWM_TIMEOUT', 'SWM_RESOURCE_EXHAUSTED'] as const;

/**
 * Gets images for tasks. A tag is compared with the registry and pulled when it moved; when the
 * registry cannot be asked, an image that is here will do. Tasks that want the same image at the
 * same time share one pull.
 */
export class ImagePuller {
  readonly #components: ImagePullerComponents;
  readonly #pulls = new Map<string, Pull>();
  readonly #freshUntil = new Map<string, number>();

  constructor(components: ImagePullerComponents) {
    this.#components = components;
  }

  /** Resolves with a local name of the image. Rejects with the registry's error if there is none. */
  async ensure(
    reference: string,
    registryAuth: string,
    { onPullState = () => {}, signal }: { signal: AbortSignal; onPullState?: Listener },
  ): Promise<string> {
    const key = `${reference} ${registryAuth}`;
    const pull =
      this.#pulls.get(key) ?? this.#begin(key, reference, decodeRegistryAuth(registryAuth));
    const unsubscribe = pull.listeners.add(onPullState);
    try {
      return await unlessAborted(pull.done, signal);
    } finally {
      unsubscribe();
    }
  }

  /** Not bound to the signal of one task: others may be waiting for the same image. */
  #begin(key: string, reference: string, auth: RegistryAuth | undefined): Pull {
    const listeners = new Listeners<[PullState]>();
    const done = this.#ensure(reference, auth, (pullState) => listeners.emit(pullState))
      .catch(pullFailed)
      .finally(() => this.#pulls.delete(key));
    const pull = { done, listeners };
    this.#pulls.set(key, pull);
    return pull;
  }

  async #ensure(
    reference: string,
    auth: RegistryAuth | undefined,
    onPullState: Listener,
  ): Promise<string> {
    const { images, clock, logger } = this.#components;
    const local = await this.#local(reference);
    if (local) {
      checkImageOwner(reference, local.owner);
      if (reference.includes('@') || clock.monotonic() < (this.#freshUntil.get(reference) ?? 0))
        return reference;
      if (!(await this.#moved(reference, local, auth))) return this.#markFresh(reference);
    }
    try {
      await images.pull(reference, { onPullState, ...(auth ? { auth } : {}) });
    } catch (error) {
      if (!local) return this.#pinnedBefore(reference, error);
      const err = errorMessage(error);
      logger.warn({ image: reference, err }, 'image pull failed, using the local image');
    }
    return this.#markFresh(reference);
  }

  /** In a registry outage, the image that an earlier task pulled as `name:tag@digest` will do. */
  async #pinnedBefore(reference: string, error: unknown): Promise<string> {
    if (!isSwarmError(error, ...OUTAGE) || reference.includes('@')) throw error;
    const { images, logger } = this.#components;
    const known = await images.localDistribution(reference);
    if (known?.origin !== 'pinned') throw error;
    logger.warn(
      { image: reference, err: errorMessage(error) },
      'image pull failed, using the last known digest',
    );
    return `${reference}@${known.digest}`;
  }

  async #local(reference: string): Promise<ImageDetail | undefined> {
    try {
      return await this.#components.images.inspect(reference);
    } catch (error) {
      if (isSwarmError(error, 'SWM_NOT_FOUND')) return undefined;
      throw error;
    }
  }

  /** Whether the registry has another image under the tag; not, when it cannot be asked in time. */
  async #moved(
    reference: string,
    local: ImageDetail,
    auth: RegistryAuth | undefined,
  ): Promise<boolean> {
    const { images, clock, logger } = this.#components;
    const late = () =>
      new Error(`the registry did not respond within ${REGISTRY_TIMEOUT_MS / 1000} s`);
    try {
      const found = await within(clock, { ms: REGISTRY_TIMEOUT_MS, late }, () =>
        images.distribution(reference, auth),
      );
      return !local.repoDigests.some((digest) => digest.endsWith(`@${found.digest}`));
    } catch (error) {
      const err = errorMessage(error);
      logger.warn({ image: reference, err }, 'registry unreachable, using the local image');
      return false;
    }
  }

  #markFresh(reference: string): string {
    const now = this.#components.clock.monotonic();
    for (const [known, until] of this.#freshUntil) if (until <= now) this.#freshUntil.delete(known);
    this.#freshUntil.set(reference, now + FRESH_MS);
    return reference;
  }
}

/** A host name that does not exist is a mistake in the image's name. */
function pullFailed(error: unknown): never {
  if (error instanceof NoMatchingPlatform) return failedFor(TaskReason.UNSUPPORTED_PLATFORM)(error);
  const isOutage =
    isSwarmError(error, ...OUTAGE) &&
    !causesOf(error).some((one) => errorCode(one) === 'ENOTFOUND');
  return failedFor(isOutage ? TaskReason.REGISTRY_UNREACHABLE : TaskReason.IMAGE_UNAVAILABLE)(
    error,
  );
}
