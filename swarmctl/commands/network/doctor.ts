import type { Command } from 'commander';
import { CliError } from '../../cli-error.ts';
import type { ApiClient } from '../../client.ts';
import { type Context, print } from '../../context.ts';
import { queryEveryNode } from '../../every-node.ts';
import { problemLines } from '../../output/problems.ts';

interface Way {
  readonly replyMs?: number;
  readonly largest?: number;
  /** On encrypted networks, as long as packets pass. */
  readonly encryptedSince?: string;
}

interface Diagnosis {
  readonly network: string;
  readonly nodes: readonly {
    readonly name: string;
    readonly ways?: { readonly ways: readonly Way[] };
  }[];
  readonly troubles: readonly { readonly what: string; readonly advice: string }[];
}

export function addDoctor(network: Command, context: Context): void {
  network
    .command('doctor')
    .description('Have all nodes send packets to each other, and say what is wrong')
    .argument('[network]', 'an overlay; without one, the ingress network, which all nodes have')
    .option('--format <format>', '"json" for all that was measured')
    .action((name: string | undefined, flags: { format?: string }) => doctor(context, name, flags));
}

/** The exit code is 1 when there is trouble. */
async function doctor(context: Context, name = '', { format }: { format?: string }): Promise<void> {
  const path = `/cluster/network?network=${encodeURIComponent(name)}`;
  if (format !== undefined && format !== 'json') {
    throw new CliError(`there is no format "${format}" here, only "json"`);
  }
  const ask = (api: ApiClient) => api.get<Diagnosis>(path);
  const { answer } = await queryEveryNode(context.api, ask);
  if (answer.troubles.length > 0) context.exit.code = 1;
  print(context, format ? JSON.stringify(answer) : textOf(answer));
}

export function textOf({ network, nodes, troubles }: Diagnosis): string {
  const there = nodes.filter(({ ways }) => ways);
  const lines = troubles.flatMap(problemLines);
  if (there.length === 0) {
    const nowhere = `Network ${network} is on no node: an overlay is where containers are attached to it.`;
    return [nowhere, ...lines].join('\n');
  }
  const replies = there.flatMap(({ ways }) => ways?.ways ?? []).flatMap((way) => way.replyMs ?? []);
  const sizes = there.flatMap(({ ways }) => ways?.ways ?? []).flatMap((way) => way.largest ?? []);
  const largest = sizes.length > 0 ? `, packets up to ${range(sizes)} bytes` : '';
  const measured =
    replies.length > 0
      ? `, answers in ${range(replies.map((ms) => Number(ms.toFixed(1))))} ms${largest}`
      : '';
  const count = there.length === 1 ? '1 node' : `${there.length} nodes`;
  const summary = [`Network ${network}: ${count}${measured}`, ...there.flatMap(encryptionOf)];
  if (sizes.length < replies.length) {
    summary.push(
      'Some balancers answer TCP and no pings: large and lost packets were not looked for there.',
    );
  }
  return [...summary, ...(lines.length > 0 ? lines : ['No trouble found.'])].join('\n');
}

/** One line for a node, however many others there are. Those to which nothing passes are in the troubles. */
function encryptionOf({ name, ways }: Diagnosis['nodes'][number]): string[] {
  const times = (ways?.ways ?? []).flatMap(({ encryptedSince }) => encryptedSince ?? []).sort();
  const last = times.at(-1);
  if (!last) return [];
  const others = times.length === 1 ? '1 other node' : `${times.length} other nodes, with all`;
  return [`${name}: encrypted with ${others} since ${last}`];
}

function range(values: readonly number[]): string {
  const [least, most] = [Math.min(...values), Math.max(...values)];
  return least === most ? `${least}` : `${least} to ${most}`;
}
