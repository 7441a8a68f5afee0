import { invalid } from '../../../common/base/errors.ts';
import { parseDockerfile } from '../../../common/docker/dockerfile/parser.ts';
import type { ToolVersion } from '../../../common/formats/tool-version.ts';
import type { ImageConfig } from '../../runtime/image/store/types.ts';
import type { BuildOptions } from '../types.ts';
import { type DockerfileInit, imageUses, parseFrom, platformVariables } from './base-images.ts';
import type { ProvidedBases } from './base-provider.ts';
import { legacyDockerfile } from './legacy-dockerfile.ts';

const VERSION_LABEL = 'io.buildah.version';

interface LegacyBuildInit {
  /** Runs `buildah build`, by default in the main context. Resolves with buildah's ID of the image. */
  readonly run: (text: string, options: BuildOptions, context?: string) => Promise<string>;
  readonly dockerfileInit: DockerfileInit;
  /** The paths of additional contexts, by name. */
  readonly directories: Readonly<Record<string, string>>;
  readonly provided: Pick<ProvidedBases, 'ids' | 'images'>;
}

/** One build with a buildah before 1.27, such as Ubuntu 22.04's. Gives the image that a later one would. */
export class LegacyBuild {
  readonly #init: LegacyBuildInit;
  readonly #ids: Map<string, string>;

  constructor(init: LegacyBuildInit) {
    this.#init = init;
    this.#ids = new Map(init.provided.ids);
  }

  async run(text: string, options: BuildOptions): Promise<string> {
    const { directories, run } = this.#init;
    const init = { ...this.#init.dockerfileInit, target: options.target };
    const dockerfile = parseDockerfile(text);
    const hasTarget = dockerfile.instructions.some(
      (one) =>
        one.name === 'FROM' && parseFrom(one).alias?.toLowerCase() === init.target.toLowerCase(),
    );
    if (init.target && !hasTarget) throw invalid(`the Dockerfile has no stage "${init.target}"`);
    // Its cache ignores `--label`, and would return an image with earlier labels.
    const plain = { ...options, labels: {}, target: '' };
    for (const { word, reference, stage } of imageUses(dockerfile, init)) {
      const isDirectory = stage === undefined && Object.hasOwn(directories, reference);
      if (!isDirectory || this.#ids.has(word)) continue;
      const copy = 'FROM scratch\nCOPY . /\n';
      this.#ids.set(word, await run(copy, { ...plain, args: {} }, directories[reference]));
    }
    // It takes TARGETARCH and the like from the host, whatever `--platform` says.
    const variables = Object.entries(options.platform ? platformVariables(init) : {});
    const target = Object.fromEntries(variables.filter(([name]) => text.includes(name)));
    const args = { ...target, ...options.args };
    return run(legacyDockerfile(text, this.#ids, init).text, { ...plain, args });
  }

  /** Sets the labels, and restores the base image's health check, which this buildah drops. */
  amendment(
    text: string,
    options: BuildOptions,
    version: ToolVersion,
  ): (image: ImageConfig) => ImageConfig {
    const { dockerfileInit, provided } = this.#init;
    const { root = '' } = legacyDockerfile(text, this.#ids, dockerfileInit);
    const inherited = provided.images.get(provided.ids.get(root) ?? root)?.config.Healthcheck;
    return (image) => {
      const own = Object.entries(image.config?.Labels ?? {}).filter(
        ([name, value]) => name !== VERSION_LABEL || value !== `${version}`,
      );
      const Labels = { ...Object.fromEntries(own), ...options.labels };
      const Healthcheck = image.config?.Healthcheck ?? inherited;
      return { ...image, config: { ...image.config, Labels, ...(Healthcheck && { Healthcheck }) } };
    };
  }
}
