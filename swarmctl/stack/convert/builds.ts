import { isAbsolute, resolve } from 'node:path';
import { compact } from '../../../common/base/compact.ts';
import { CliError } from '../../base/cli-error.ts';
import { buildDependencies } from '../../compose/load/select.ts';
import type { Build, Project } from '../../compose/project.ts';
import {
  type AdditionalContext,
  type BuildSecret,
  checkSecret,
  parseAdditionalContext,
} from '../../images/build-sources.ts';
import { parseHost } from '../../options/container-values.ts';
import { warnOfCrlfScripts } from './crlf-scripts.ts';
import { dataOf } from './files.ts';
import { normalizedImage, writtenImage } from './images.ts';
import type { ServiceScope } from './scope.ts';
import { ulimits } from './service/container.ts';
import type { ServiceBuild } from './types.ts';
import { nonEmpty, sortedBy } from './values.ts';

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
  return {
    key: scope.key,
    image,
    context,
    dockerfile: text ? { text } : { path },
    query,
    contexts: additionalContexts(scope, build),
    secrets: secrets(scope, build),
    secretFiles: scope.stack.loaded.buildSecretFiles,
  };
}

function additionalContexts(
  { key, report, stack }: ServiceScope,
  build: Build,
): AdditionalContext[] {
  return sortedBy(Object.entries(build.additional_contexts ?? {}), ([name]) => name).flatMap(
    ([name, value]) => {
      const convert = () => {
        const context = parseAdditionalContext(name, value);
        const { kind, source } = context;
        if (kind === 'directory' && stack.files.stat(source)?.kind !== 'directory')
          throw new CliError(`${source} is not a directory`);
        if (kind === 'service' && withBuildDependencies(stack.project, source).has(key))
          throw new CliError(`cycle of build contexts: the build of ${source} needs ${key}`);
        return context;
      };
      return report.at('build', 'additional_contexts', name).attempt(convert) ?? [];
    },
  );
}

function withBuildDependencies({ services }: Project, key: string): Set<string> {
  const keys = new Set([key]);
  for (const one of keys) {
    for (const other of buildDependencies(services[one])) keys.add(other);
  }
  return keys;
}

function secrets({ report: parent, stack }: ServiceScope, build: Build): BuildSecret[] {
  return (build.secrets ?? []).flatMap(({ source, target }, index) => {
    const report = parent.at('build', 'secrets', index);
    const declared = stack.project.secrets?.[source];
    if (!declared || declared.external) {
      report.refuse(
        `a build cannot read the external secret ${source}: give it "file" or "environment"`,
      );
      return [];
    }
    const data = dataOf(stack, 'secrets', source, declared, stack.report.at('secrets', source));
    const id = target?.replace(/^\/run\/secrets\//, '') || source;
    return (data && report.attempt(() => checkSecret({ id, data, file: declared.file }))) ?? [];
  });
}

function json(value: object | undefined): string | undefined {
  return nonEmpty(value) && JSON.stringify(value);
}
