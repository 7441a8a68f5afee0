import type { Command } from 'commander';
import type { Info, Swarm } from '../../../common/api/docker/objects.ts';
import { CliError } from '../../base/cli-error.ts';
import { unlockText, warnOfUnreachable } from '../../cluster/swarm/unlock-key.ts';
import { promptSecret } from '../../options/prompt.ts';
import { type Context, print } from '../../output/context.ts';

/** `swarm unlock` and `swarm unlock-key`. */
export function register(swarm: Command, context: Context): void {
  swarm
    .command('unlock')
    .description('Unlock this manager after a restart')
    .action(() => unlock(context));
  swarm
    .command('unlock-key')
    .description('Print or rotate the manager unlock key')
    .option('-q, --quiet', 'print only the key')
    .option(
      '--rotate',
      'generate a new key; unreachable managers need the old key for their next unlock',
    )
    .action((flags: { quiet?: boolean; rotate?: boolean }) => unlockKey(context, flags));
}

async function unlock(context: Context): Promise<void> {
  const { Swarm: swarm } = await context.api.get<Info>('/info');
  if (swarm.LocalNodeState === 'inactive') {
    throw new CliError('Error: This node is not part of a swarm');
  }
  if (swarm.LocalNodeState !== 'locked') throw new CliError('Error: swarm is not locked');
  const key = await promptSecret(context, 'Enter unlock key: ');
  await context.api.post('/swarm/unlock', { body: { UnlockKey: key.trim() } });
}

async function unlockKey(
  context: Context,
  flags: { quiet?: boolean; rotate?: boolean },
): Promise<void> {
  if (flags.rotate) {
    const { Spec, Version } = await context.api.get<Swarm>('/swarm');
    if (!Spec.EncryptionConfig.AutoLockManagers) {
      throw new CliError('cannot rotate because autolock is not turned on');
    }
    await context.api.post('/swarm/update', {
      query: { version: Version.Index, rotateManagerUnlockKey: true },
      body: Spec,
    });
    if (!flags.quiet) print(context, 'Successfully rotated manager unlock key.\n');
    await warnOfUnreachable(context);
  }
  const { UnlockKey } = await context.api.get<{ UnlockKey: string }>('/swarm/unlockkey');
  if (!UnlockKey) throw new CliError('no unlock key is set');
  print(context, flags.quiet ? UnlockKey : unlockText(UnlockKey));
}
