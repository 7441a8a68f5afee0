import type { Command } from 'commander';
import { booleanOf } from '../../common/base/boolean.ts';
import type { Caller } from '../output/context.ts';

/** Elsewhere `--platform` selects among stored images, and Docker gives it no default. */
const TAKE_DEFAULT_PLATFORM = ['run', 'create', 'pull', 'build', 'import'];

/** Applies Docker's variables for the commands that fetch or make images. */
export function applyImageEnvironment(command: Command, { env, err }: Caller): void {
  const has = (flag: string): boolean => command.options.some(({ long }) => long === flag);
  const { platform, disableContentTrust = '' } = command.opts();
  const fallback = env['DOCKER_DEFAULT_PLATFORM'];
  if (fallback && has('--platform') && TAKE_DEFAULT_PLATFORM.includes(command.name())) {
    command.setOptionValue('platform', platform ?? fallback);
  }
  const wantsTrust = booleanOf(env['DOCKER_CONTENT_TRUST'] || 'false') !== false;
  if (wantsTrust && has('--disable-content-trust') && !booleanOf(disableContentTrust)) {
    err.write(
      'WARNING: DOCKER_CONTENT_TRUST has no effect: image signatures are neither made nor verified\n',
    );
  }
}
