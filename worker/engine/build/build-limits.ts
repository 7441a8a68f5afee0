import { BUILD_LIMITS } from '../../../common/limits/image.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import type { BuildOptions } from '../types.ts';

/** Options become arguments of buildah, which Linux limits. Throws SWM_INVALID_ARGUMENT. */
export function checkBuildLimits({ auth: _, ...options }: BuildOptions): void {
  const { Ulimits, ...resources } = options.limits;
  const pairs = (map: Readonly<Record<string, string>>) =>
    Object.entries(map).map((pair) => pair.join('='));
  const { dockerfile, network, platform, target } = options;
  const fields = {
    ...resources,
    dockerfile,
    networkmode: network,
    platform,
    target,
    t: options.tags,
    buildargs: pairs(options.args),
    labels: pairs(options.labels),
    cachefrom: options.cacheFrom,
    extrahosts: options.extraHosts,
    ulimits: (Ulimits ?? []).map(({ Name }) => Name),
  };
  for (const [field, value] of Object.entries(fields)) {
    const texts = [value].flat();
    checkLimit(BUILD_LIMITS.entries, field, texts.length);
    for (const text of texts) checkLimit(BUILD_LIMITS.option, field, Buffer.byteLength(`${text}`));
  }
  checkLimit(BUILD_LIMITS.options, 'build', Buffer.byteLength(JSON.stringify(options)));
}
