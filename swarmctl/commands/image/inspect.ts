import type { Command } from 'commander';
import { PLATFORM_CHECK, platformQuery } from '../../images/platform.ts';
import { imagePath } from '../../images/reference.ts';
import type { Context } from '../../output/context.ts';
import { addInspect } from '../../output/inspect.ts';

export function register(image: Command, context: Context): void {
  const command: Command = addInspect(image, context, {
    kind: 'image',
    fetch: (name, { platform }) =>
      context.api.get(imagePath(name, 'json'), {
        platform: platformQuery(platform as string | undefined),
      }),
    missing: (name) => {
      const { platform } = command.opts();
      return `Error response from daemon: No such image: ${name}${platform ? ` for ${platform}` : ''}`;
    },
  }).option(...PLATFORM_CHECK);
}
