import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Command } from 'commander';
import { AliasOption, isSwitch } from '../../../../common/formats/flags/pflag-command.ts';
import { offlineContext } from '../../../../packaging/programs.ts';
import { createProgram } from '../../../../swarmctl/program.ts';
import { type DockerFlag, docker, dockerFlags } from './docker-cli.ts';

/** Flags of a newer CLI are reported, but do not fail the test. */
const SUPPORTED_MAJOR = 28;
/** Docker 20.10 has these for Kubernetes, which later versions dropped. */
const REMOVED = [
  '--kubeconfig',
  '--namespace',
  '--all-namespaces',
  '--kubernetes',
  '--default-stack-orchestrator',
];

/** Flags that Docker 28 accepts but omits from its help. All take a value. */
const HIDDEN: readonly (readonly [RegExp, readonly string[]])[] = [
  [/^(container )?(run|create)$/, ['--net', '--net-alias', '--dns-opt']],
  [/^(container )?(stop|restart)$/, ['--time']],
  [/^(container )?update$/, ['--kernel-memory']],
  [/^volume create$/, ['--name']],
  [/^stack/, ['--orchestrator']],
];

function problemOf(command: Command, { long, short, type }: DockerFlag): string | undefined {
  const named = command.options.find((one) => one.long === long);
  const option = named instanceof AliasOption ? named.target : named;
  if (!option) return 'is missing';
  if (short && option.short !== short) return `lacks ${short}`;
  return isSwitch(option) === !type ? undefined : `must take ${type ?? 'no value'}`;
}

async function* sharedFlags(
  command: Command,
  path: readonly string[],
): AsyncGenerator<readonly [name: string, problem: string | undefined]> {
  const listed = await dockerFlags(path);
  if (!listed) return;
  const hidden = HIDDEN.flatMap(([pattern, names]) => (pattern.test(path.join(' ')) ? names : []));
  for (const flag of [...listed, ...hidden.map((long) => ({ long, short: '', type: 'string' }))]) {
    if (flag.long === '--help' || REMOVED.includes(flag.long)) continue;
    yield [[...path, flag.long].join(' '), problemOf(command, flag)];
  }
  for (const child of command.commands) yield* sharedFlags(child, [...path, child.name()]);
}

test("every flag of Docker's is implemented or refused, in the commands that both have", async (t) => {
  const problems: string[] = [];
  let count = 0;
  for await (const [name, problem] of sharedFlags(await createProgram(offlineContext), [])) {
    count += 1;
    if (problem) problems.push(`${name} ${problem}`);
  }
  assert.ok(count > 800, `only ${count} flags were found in Docker's help`);
  const major = Number(/\d+/.exec((await docker(['--version'])).stdout));
  if (major > SUPPORTED_MAJOR) for (const problem of problems) t.diagnostic(problem);
  else assert.deepEqual(problems, []);
});
