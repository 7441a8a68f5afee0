/** `docker stack deploy` binds the client's directory on the nodes. The data stays there for other clients. */

import { cleanPath } from '../../../../common/data/names.ts';
import { isBoundAlready, mountsOf } from '../mounts/bind-layout.ts';
import type { ServiceScope, StackScope } from '../scope.ts';
import { allScopes, bindsOf, mapServices } from './project.ts';
import { type Bind, sourcePaths } from './source-paths.ts';

/** Gives a relative bind its deployed source, if only the client's directory differs. */
export function withDeployedPaths(stack: StackScope): StackScope {
  const scopes = allScopes(stack);
  const deployed = scopes.flatMap(dockerBinds);
  if (deployed.length === 0) return stack;
  const pathsOf = sourcePaths(stack.loaded, scopes.flatMap(bindsOf), { binds: deployed });
  return mapServices(stack, (scope) => {
    const own = new Set(dockerBinds(scope).map(({ source }) => source));
    const volumes = scope.service.volumes?.map((mount) => {
      if (!mount.relative || isBoundAlready(scope, mount)) return mount;
      const source = pathsOf({ ...mount, source: mount.source ?? '', service: scope.name }).find(
        (path) => own.has(path),
      );
      return source ? { ...mount, source } : mount;
    });
    return volumes ? { ...scope.service, volumes } : scope.service;
  });
}

/** Our own deploys set `CreateMountpoint`, and bind only paths that the file spelled out. */
function dockerBinds({ name, deployed }: ServiceScope): Bind[] {
  return mountsOf(deployed)
    .filter(({ Type, BindOptions }) => Type === 'bind' && !BindOptions?.CreateMountpoint)
    .map(({ Source = '', Target = '' }) => ({
      service: name,
      source: cleanPath(Source),
      target: cleanPath(Target),
    }));
}
