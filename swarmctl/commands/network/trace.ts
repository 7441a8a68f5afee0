import type { Command } from 'commander';
import type { TraceVerdict } from '../../../common/api/health/diagnostics.ts';
import { CliError } from '../../base/cli-error.ts';
import type { ApiClient } from '../../client/client.ts';
import { queryEveryNode } from '../../client/every-node.ts';
import { type Context, print } from '../../output/context.ts';
import { problemLines } from '../../output/objects/problems.ts';
import { wrapped } from '../../output/wrap.ts';

interface Flags {
  readonly udp?: boolean;
  readonly ipv6?: boolean;
  readonly format?: string;
}

const ENDS = {
  yes: 'The destination is reachable.',
  partly: 'The destination is only partly reachable:',
  no: 'The destination is unreachable:',
} as const;

export function addTrace(network: Command, context: Context): void {
  network
    .command('trace')
    .description(
      'Trace packets from a source to a destination, and show where and why they are lost',
    )
    .argument('<from>', 'source: a container or task (web.1, NODE/NAME), a node, or "outside"')
    .argument(
      '<to>',
      'destination: NAME[:PORT] of a service, container, task, node or host, or a published :PORT',
    )
    .option('--udp', 'use UDP instead of TCP')
    .option('-6, --ipv6', 'use IPv6 (implied by an IPv6 address such as [fd00::1]:80)')
    .option('--format <format>', 'output format: "json" prints the full result')
    .action((from: string, to: string, flags: Flags) => trace(context, { from, to }, flags));
}

/** Exits with 1 unless the destination is fully reachable. */
async function trace(
  context: Context,
  ends: { from: string; to: string },
  { format, ipv6, udp }: Flags,
): Promise<void> {
  if (format !== undefined && format !== 'json') {
    throw new CliError(`unsupported format "${format}": this command supports only "json"`);
  }
  const query = new URLSearchParams({ ...ends, protocol: udp ? 'udp' : 'tcp' });
  if (ipv6) query.set('family', '6');
  const ask = (api: ApiClient) => api.get<TraceVerdict>(`/cluster/trace?${query}`);
  const { answer } = await queryEveryNode(context.api, ask);
  if (answer.reached !== 'yes') context.exit.code = 1;
  print(context, format ? JSON.stringify(answer) : textOf(answer));
}

export function textOf({ causes, from, hops, notes, reached, to }: TraceVerdict): string {
  const marks = hops.map(({ isOk }) => (isOk === undefined ? '?' : isOk ? 'ok' : 'FAILS'));
  return [
    `From ${from} to ${to}`,
    ...hops.flatMap(({ at, what }, i) => wrapped(`${at}: ${what}`, `  ${marks[i]?.padEnd(6)}`)),
    ENDS[reached],
    ...causes.flatMap(problemLines),
    ...notes.flatMap((note) => wrapped(note, '* ')),
  ].join('\n');
}
