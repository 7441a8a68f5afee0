import type { Command } from 'commander';
import { containerPath } from '../../container/paths.ts';
import type { Context } from '../../output/context.ts';
import { addInspect } from '../../output/inspect.ts';

export function register(container: Command, context: Context): void {
  addInspect(container, context, {
    kind: 'container',
    fetch: (name, { size }) =>
      context.api.get(containerPath(name, 'json'), { size: size ? 1 : undefined }),
    missing: (name) => `Error response from daemon: No such container: ${name}`,
  }).option('-s, --size', 'include disk usage');
}
