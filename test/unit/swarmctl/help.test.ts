import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Command } from 'commander';
import { offlineContext, programs } from '../../../packaging/programs.ts';
import { commandPath } from '../../../swarmctl/base/command-path.ts';
import { noteOneNode } from '../../../swarmctl/output/one-node.ts';
import { run } from './run.ts';

const root = programs['swarmctl'] as Command;
const visible = (command: Command) =>
  command
    .createHelp()
    .visibleCommands(command)
    .filter((one) => one.name() !== 'help');

test('the help opens with a normal day, names every command, and stays short', async () => {
  const { stdout, code } = await run(undefined, ['--help']);
  const lines = stdout.split('\n');
  assert.equal(code, 0);
  assert.match(lines[3] ?? '', /^ {2}swarmctl stack deploy /);
  assert.ok(lines.length <= 80, `${lines.length} lines`);
  for (const command of visible(root))
    assert.match(stdout, new RegExp(`(^ {2}|, )${command.name()}( {2,}\\S|,|$)`, 'm'));
  const options = (await run(undefined, ['options'])).stdout;
  for (const { long = '' } of root.options) assert.ok(options.includes(long), long);
});

test('no typo is answered with a command that removes or stops something', async () => {
  const dangerous =
    /\b(rmi?|remove|down|prune|kill|stop|leave|demote|drain|destroy|reboot|restart|restore|recover|rollback|revoke)\b/;
  for (const group of [root, ...visible(root).filter(({ commands }) => commands.length > 0)]) {
    for (const name of visible(group).flatMap((one) => [one.name(), ...one.aliases()])) {
      if (!dangerous.test(name)) continue;
      const words = `${commandPath(group)} ${name}x`.trim().split(' ');
      const { stderr } = await run(undefined, words);
      assert.match(stderr, /unknown command/);
      assert.doesNotMatch(/Did you mean.*/.exec(stderr)?.[0] ?? '', dangerous, words.join(' '));
    }
  }
});

test('other typos and habits get the command that was meant', async () => {
  const hints = {
    'node reboot': /swarmctl cluster reboot HOST/,
    'stack top': /"swarmctl top"/,
    'stack deplyo': /Did you mean deploy\?/,
    'servce ls': /Did you mean service\?/,
  };
  for (const [line, hint] of Object.entries(hints))
    assert.match((await run(undefined, line.split(' '))).stderr, hint);
});

test("a table of one node's objects says so, unless there is no other node", async () => {
  const note = async (Swarm: object, isCluster = false) => {
    let text = '';
    const api = {
      host: 'node',
      ofCluster: async () => ({ host: isCluster ? 'node' : 'cluster' }),
      get: async () => ({ Name: 'vm1', Swarm: { LocalNodeState: 'active', ...Swarm } }),
    };
    const err = { write: (line: string) => (text += line) };
    await noteOneNode(Object.assign({ ...offlineContext }, { api, err }), 'volume ls --cluster');
    return text.trim();
  };
  const manager = { ControlAvailable: true, Nodes: 3 };
  assert.equal(
    await note(manager),
    'This is only node vm1. For all 3 nodes: swarmctl volume ls --cluster',
  );
  assert.match(await note({ Nodes: 0 }), /only node vm1. For all, on a manager/);
  assert.equal(await note({ ...manager, Nodes: 1 }), '');
  assert.equal(await note({ LocalNodeState: 'inactive' }), '');
  assert.equal(await note(manager, true), '');
});
