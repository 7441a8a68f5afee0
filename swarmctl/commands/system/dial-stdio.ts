import type { Command } from 'commander';
import type { Context } from '../../context.ts';

/** The command that `swarmctl -H ssh://…` runs on the remote host. */
export function register(system: Command, context: Context): void {
  system
    .command('dial-stdio', { hidden: true })
    .description('Proxy stdin and stdout to the API socket')
    .action(() => context.api.carry(context.input, context.out.raw));
}
