/** A service gets connections only once it is healthy, so a health check that needs a waiting peer never passes. */

import { hostsIn } from '../../../../common/workloads/tasks/health-check-hosts.ts';
import type { Service } from '../../../compose/project.ts';
import type { ServiceScope } from '../scope.ts';

export function warnOfHealthCycles(scopes: readonly ServiceScope[]): void {
  const byName = new Map(
    scopes.flatMap(({ key, service }) => namesOf(key, service).map((name) => [name, key] as const)),
  );
  const called = ({ key, service: { healthcheck } }: ServiceScope) =>
    hostsIn(healthcheck?.disable ? [] : (healthcheck?.test ?? []))
      .flatMap((host) => byName.get(host) ?? [])
      .filter((other) => other !== key);
  const calls = new Map(scopes.map((scope) => [scope.key, called(scope)]));
  for (const { key, report } of scopes) {
    const reached = new Set(calls.get(key));
    for (const other of reached) for (const next of calls.get(other) ?? []) reached.add(next);
    if (reached.has(key))
      report
        .at('healthcheck')
        .warn(
          'health checks that call each other never pass, because only healthy tasks get connections: call 127.0.0.1 in one of them',
        );
  }
}

/** Those that resolve to its VIP. */
export function namesOf(key: string, { container_name = key, networks = {} }: Service): string[] {
  const aliases = Object.values(networks).flatMap((attachment) => attachment?.aliases ?? []);
  return [key, container_name, ...aliases].map((name) => name.toLowerCase());
}
