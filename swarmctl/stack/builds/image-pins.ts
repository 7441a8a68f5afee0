import type { ServiceSpec } from '../../../common/api/docker/service-spec.ts';
import type { StackService } from '../../../common/api/stacks/stack.ts';
import { Semaphore } from '../../../common/async/semaphore.ts';
import {
  ifSameTag,
  imageOf,
  type Lookup,
  type PinnedImage,
  withImage,
  withTag,
} from '../../../common/docker/images/pin.ts';
import { parseImage } from '../../images/reference.ts';
import { registryAuth } from '../../images/registry-auth.ts';
import type { Context } from '../../output/context.ts';
import { chooseImage, imageName, lookUpImage } from '../../service/pin-image.ts';

export interface PinOptions {
  readonly resolveImage: 'always' | 'changed' | 'never';
  readonly withRegistryAuth?: boolean;
}

const PARALLEL_LOOKUPS = 8;

/** Pins the images of a stack's services to digests, with one registry lookup per image. */
export class ImagePins {
  readonly #context: Context;
  readonly #options: PinOptions;
  readonly #deployed: ReadonlyMap<string, ServiceSpec>;
  /** The deployed images by `imageName`, for pre-start steps. */
  readonly #deployedImages = new Map<string, PinnedImage>();
  readonly #lookups = new Map<string, Promise<Lookup>>();
  readonly #warnings = new Set<string>();
  readonly #logins = new Map<string, Promise<string>>();
  readonly #slots = new Semaphore(PARALLEL_LOOKUPS);

  /** `deployed` has the stack's current services by name. */
  constructor(context: Context, deployed: ReadonlyMap<string, ServiceSpec>, options: PinOptions) {
    this.#context = context;
    this.#deployed = deployed;
    this.#options = options;
    for (const image of [...deployed.values()].map(imageOf)) {
      if (image) this.#deployedImages.set(imageName(image.image), image);
    }
  }

  /** `built` has the images of this deploy's builds, by `imageName`. */
  async pin(service: StackService, built: ReadonlyMap<string, PinnedImage>): Promise<StackService> {
    const { Spec, PreStart } = service;
    const written = imageOf(Spec)?.image ?? '';
    const choose = async (image: string, deployed: PinnedImage | undefined) =>
      built.get(imageName(image)) ?? this.#registryImage(image, deployed);
    const own = await choose(written, imageOf(this.#deployed.get(Spec.Name ?? '')));
    const steps = PreStart?.map(async (step) => {
      if (!step.Image) return step;
      if (step.Image === written) return { ...step, Image: own.image };
      const { image } = await choose(step.Image, this.#deployedImages.get(imageName(step.Image)));
      return { ...step, Image: image };
    });
    return {
      ...service,
      // The file's `platform` is narrower than the image's list.
      Spec: withImage(Spec, { ...own, platforms: imageOf(Spec)?.platforms ?? own.platforms }),
      ...(steps ? { PreStart: await Promise.all(steps) } : {}),
      ...(this.#options.withRegistryAuth ? { RegistryAuth: await this.#login(written) } : {}),
    };
  }

  async #registryImage(image: string, deployed: PinnedImage | undefined): Promise<PinnedImage> {
    const mode = this.#options.resolveImage;
    if (image.includes('@')) {
      return deployed?.image === image ? deployed : { image, platforms: undefined };
    }
    const current = ifSameTag(deployed, image);
    const unpinned = { image: withTag(image), platforms: undefined };
    if (mode === 'never' || (mode === 'changed' && current)) return current ?? unpinned;
    const lookup = await this.#lookUp(unpinned.image);
    const { pinned, warning } = chooseImage(unpinned.image, lookup, {
      current,
      skipFlag: '--resolve-image never',
    });
    if (warning && !this.#warnings.has(warning)) {
      this.#warnings.add(warning);
      this.#context.err.write(`WARNING: ${warning}\n`);
    }
    return pinned ?? unpinned;
  }

  #lookUp(image: string): Promise<Lookup> {
    const lookup =
      this.#lookups.get(image) ?? this.#slots.run(() => lookUpImage(this.#context, image));
    this.#lookups.set(image, lookup);
    return lookup;
  }

  /** Once per registry, since each call may run a credential helper. */
  #login(image: string): Promise<string> {
    const { domain } = parseImage(image);
    const login = this.#logins.get(domain) ?? registryAuth(image, this.#context);
    this.#logins.set(domain, login);
    return login;
  }
}
