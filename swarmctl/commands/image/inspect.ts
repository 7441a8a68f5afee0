import type { Command } from 'commander';
import type { Context } from '../../context.ts';
import { imagePath } from '../../images/reference.ts';
import { addInspect } from '../../output/inspect.ts';

export function register(image: Command, context: Context): void {
  addInspect(image, context, {
    kind: 'image',
    fetch: (name) => context.api.get(imagePath(name, 'json')),
    missing: (name) => `Error response from daemon: No such image: ${name}`,
  });
}
