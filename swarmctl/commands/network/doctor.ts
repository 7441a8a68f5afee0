import type { Command } from 'commander';
import type { Problem } from '../../../common/api/health/diagnostics.ts';
import { plural } from '../../../common/base/text.ts';
import { CliError } from '../../base/cli-error.ts';
import type { ApiClient } from '../../client/client.ts';
import { queryEveryNode } from '../../client/every-node.ts';
import { type Context, print } from '../../output/context.ts';
import { problemLines } from '../../output/objects/problems.ts';

interface PathCheck {
  readonly replyMs?: number;
  readonly largest?: number;
  /** Set on encrypted networks while the path works. */
  readonly encryptedSince?: string;
}

interface Diagnosis {
  readonly network: string;
  readonly nodes: readonly {
    readonly name: string;
    readonly ways?: { readonly ways: readonly PathCheck[] };
  }[];
  readonly troubles: readonly Problem[];
}

export function addDoctor(network: Command, context: Context): void {
  network
    .command('doctor')
    .description('Check connectivity between all nodes and diagnose problems')
    .argument('[network]', 'overlay network to check (default: ingress, which spans all nodes)')
    .option('--format <format>', 'output format: "json" prints all measurements')
    .action((name: string | undefined, flags: { format?: string }) => doctor(context, name, flags));
}

/** Exits with 1 if a problem is found. */
async function doctor(context: Context, name = '', { format }: { format?: string }): Promise<void> {
  const path = `/cluster/network?network=${encodeURIComponent(name)}`;
  if (format !== undefined && format !== 'json') {
    throw new CliError(`unsupported format "${format}": this command supports only "json"`);
  }
  const ask = (api: ApiClient) => api.get<Diagnosis>(path);
  const { answer } = await queryEveryNode(context.api, ask);
  if (answer.troubles.length > 0) context.exit.code = 1;
  print(context, format ? JSON.stringify(answer) : textOf(answer));
}

export function textOf({ network, nodes, troubles }: Diagnosis): string {
  const present = nodes.filter(({ ways }) => ways);
  const lines = troubles.flatMap(problemLines);
  if (present.length === 0) {
    const nowhere = `Network ${network} is not present on any node: an overlay exists only on nodes with attached containers.`;
    return [nowhere, ...lines].join('\n');
  }
  const paths = present.flatMap(({ ways }) => ways?.ways ?? []);
  const replies = paths.flatMap((path) => path.replyMs ?? []);
  const sizes = paths.flatMap((path) => path.largest ?? []);
  const largest = sizes.length > 0 ? `, path MTU ${range(sizes)} bytes` : '';
  const measured =
    replies.length > 0
      ? `, latency ${range(replies.map((ms) => Number(ms.toFixed(1))))} ms${largest}`
      : '';
  const count = plural(present.length, 'node');
  const summary = [`Network ${network}: ${count}${measured}`, ...present.flatMap(encryptionOf)];
  if (sizes.length < replies.length) {
    summary.push(
      'Some load balancers respond to TCP but not to pings: path MTU and packet loss were not measured present.',
    );
  }
  return [...summary, ...(lines.length > 0 ? lines : ['No problems found.'])].join('\n');
}

/** One line per node, however many peers it has. Unreachable peers are reported as problems. */
function encryptionOf({ name, ways }: Diagnosis['nodes'][number]): string[] {
  const times = (ways?.ways ?? []).flatMap(({ encryptedSince }) => encryptedSince ?? []).sort();
  const last = times.at(-1);
  if (!last) return [];
  const others = times.length === 1 ? '1 other node' : `${times.length} other nodes, all`;
  return [`${name}: encrypted with ${others} since ${last}`];
}

function range(values: readonly number[]): string {
  const [least, most] = [Math.min(...values), Math.max(...values)];
  return least === most ? `${least}` : `${least} to ${most}`;
}
