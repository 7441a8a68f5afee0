import type { Command } from 'commander';
import { DETACH_KEYS } from '../../container/flags.ts';
import { refuseFlag } from '../../options/docker-flags.ts';
import type { Context } from '../../output/context.ts';
import { indexOption, memberContainers, onAllNodes } from '../../stack/members.ts';
import {
  addProcessOptions,
  commandWords,
  type ProcessFlags,
  streamsOf,
} from '../../stack/process-flags.ts';
import { addProjectOptions, type ProjectFlags, projectStack } from '../../stack/project.ts';
import { exec } from '../container/exec.ts';

export function register(stack: Command, context: Context): void {
  const command = addProcessOptions(stack.command('exec'))
    .description('Run a command in a running task of a service, on any node')
    .argument('<service>', 'its name in the Compose file')
    .argument('<command...>')
    .option(...DETACH_KEYS)
    .addOption(indexOption())
    .option('--privileged', 'grant all Linux capabilities');
  refuseFlag(command, '--dry-run', 'the effect of a command cannot be predicted');
  addProjectOptions(command).action(
    async (service: string, words: string[], flags: ProcessFlags & ProjectFlags) => {
      const { tty, stdin } = streamsOf(context, flags);
      const found = await projectStack(context, flags);
      const [container = ''] = await memberContainers(context, found, service, flags.index);
      const options = { ...flags, envFile: [], tty, interactive: stdin };
      await exec(await onAllNodes(context), container, commandWords(words), options);
    },
  );
}
