import { isAbsolute, resolve } from 'node:path';
import { compact } from '../../../common/compact.ts';
import type { Build } from '../../compose/project.ts';
import { parseHost } from '../../options/container-values.ts';
import { ulimits } from './container.ts';
import { warnOfCrlfScripts } from './crlf-scripts.ts';
import { normalizedImage, writtenImage } from './images.ts';
import type { ServiceScope } from './scope.ts';
import type { ServiceBuild } from './types.ts';
import { nonEmpty } from './values.ts';

export function convertBuild(scope: ServiceScope, build: Build): ServiceBuild {
  const report = scope.report.at('build');
  const { context, dockerfile = 'Dockerfile', dockerfile_inline: text, platforms = [] } = build;
  const path = resolve(context, dockerfile);
  const { files } = scope.stack;
  report.attempt(() => {
    if (!isAbsolute(context)) {
      report.at('context').refuse('only a local directory can be built: clone the repository');
    } else if (files.stat(context)?.kind !== 'directory') {
      report.at('context').refuse(`${context} is not a directory`);
    } else if (!text && !files.stat(path)) {
      report.at('dockerfile').refuse(`${path} does not exist`);
    }
  });
  warnOfCrlfScripts(scope, build);
  const platform = scope.service.platform ?? platforms[0];
  if (platforms.length > 1) report.at('platforms').warn(`only ${platform} is built`);
  const image = normalizedImage(writtenImage(scope), scope.report);
  const args = Object.entries(build.args ?? {}).filter(([, value]) => value !== null);
  const query = compact({
    t: [...new Set([image, ...(build.tags ?? [])])],
    buildargs: json(Object.fromEntries(args)),
    labels: json(build.labels),
    target: build.target,
    cachefrom: json(build.cache_from),
    nocache: build.no_cache || build.no_cache_filter?.length ? 1 : undefined,
    pull: build.pull ? 1 : undefined,
    platform,
    networkmode: build.network,
    extrahosts: report.at('extra_hosts').attempt(() => build.extra_hosts?.map(parseHost)),
    shmsize: build.shm_size,
    ulimits: json(ulimits(build.ulimits)),
  });
  return { key: scope.key, image, context, dockerfile: text ? { text } : { path }, query };
}

function json(value: object | undefined): string | undefined {
  return nonEmpty(value) && JSON.stringify(value);
}
