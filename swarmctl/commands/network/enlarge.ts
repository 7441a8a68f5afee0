import type { Command } from 'commander';
import { type Context, print } from '../../output/context.ts';

export function addEnlarge(network: Command, context: Context): void {
  network
    .command('enlarge')
    .description('Add a subnet to the ingress network, without interrupting published ports')
    .argument('<network>')
    .option('--subnet <cidr>', 'IPv4 subnet to add (default: a free /16 of the address pool)')
    .action(async (name: string, { subnet = '' }: { subnet?: string }) => {
      const { Subnet, Warnings } = await context.api.post<{ Subnet: string; Warnings: string[] }>(
        `/networks/${encodeURIComponent(name)}/enlarge`,
        { body: { Subnet: subnet } },
      );
      for (const warning of Warnings) context.err.write(`WARNING: ${warning}\n`);
      print(context, Subnet);
    });
}
