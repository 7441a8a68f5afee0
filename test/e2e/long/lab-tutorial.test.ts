// @covers docs/guides/lab.md swarmctl/stack
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { type CommandResult, converges, noLab, script, shell } from '../lab.ts';
import { assertOutput, blocks, commandsOf, stepsOf } from '../manual-commands.ts';

const PAGE = 'docs/guides/lab.md#create-a-swarm-by-hand';
const TOKEN = /SWMTKN\S+/;
/** These only read, and depend on a node's registration or on gossip. */
const REPEATABLE = /^(curl|swarmctl node ls)\b/;

after(async () => {
  if (!noLab) await script('down');
});

async function succeeds(running: Promise<CommandResult>): Promise<string> {
  const { stdout, stderr, code } = await running;
  assert.equal(code, 0, `${stdout}\n${stderr}`);
  return stdout;
}

function runOn(host: string, command: string): Promise<string> {
  return succeeds(script('exec', host, 'sh', '-c', command));
}

function runBlock(text: string): Promise<string> {
  return succeeds(shell(commandsOf(PAGE, text).join(' && ')));
}

test('the lab tutorial deploys, updates and rolls back an application', {
  skip: noLab,
}, async () => {
  await script('down');
  await runBlock('./cluster.sh up');
  const [file = []] = blocks(PAGE, 'yaml');
  await runOn('manager', ["cat >/srv/hello.yaml <<'END'", ...file, 'END'].join('\n'));

  let token = '';
  const served: string[] = [];
  for (const step of stepsOf(PAGE)) {
    const run = async (): Promise<string> => {
      const output = await runOn(step.host, step.command.replace(TOKEN, token));
      assertOutput(step, output);
      return output;
    };
    const output = await (REPEATABLE.test(step.command) ? converges(run) : run());
    token ||= TOKEN.exec(output)?.[0] ?? '';
    if (step.command.startsWith('curl ')) served.push(output);
  }

  assert.deepEqual(served, ['Hello, version 1', 'Hello, version 2', 'Hello, version 1']);
  assert.equal(await runOn('manager', 'swarmctl service ls -q && swarmctl config ls -q'), '');
  assert.equal(await runOn('worker-1', 'swarmctl ps -q'), '');
  await runBlock('./cluster.sh down');
  assert.equal(await succeeds(script('status')), '');
});
