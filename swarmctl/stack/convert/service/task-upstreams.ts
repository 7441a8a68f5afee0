/** nginx resolves an upstream once. Under Compose a container keeps its address, but each task gets a new one. */

import type { ServiceScope, StackScope } from '../scope.ts';
import { namesOf } from './health-cycles.ts';

const UPSTREAM = /(?:_pass|\bserver)[ \t]+(?:\w+:\/\/)?([\w.-]+)/g;

/** Call after the conversion, which adds the files of bind mounts to the configs. */
export function warnOfTaskUpstreams(
  { configs, project }: StackScope,
  scopes: readonly ServiceScope[],
): void {
  const upstreams = new Set(
    [...configs.values()].flatMap(({ Data = '' }) =>
      Array.from(atob(Data).matchAll(UPSTREAM), ([, host = '']) => host.toLowerCase()),
    ),
  );
  for (const { key, service, report } of scopes) {
    const name = [service.hostname ?? '', `${project.name}-${key}-1`]
      .map((one) => one.toLowerCase())
      .find((one) => upstreams.has(one) && !namesOf(key, service).includes(one));
    if (name)
      report.warn(
        `a proxy's configuration names ${name}, whose address changes with each task, so the proxy fails after a crash or a deploy: write ${key} there`,
      );
  }
}
