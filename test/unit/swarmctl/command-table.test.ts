import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import type { Command } from 'commander';
import { ApiClient } from '../../../swarmctl/client/client.ts';
import type { Context } from '../../../swarmctl/output/context.ts';
import { TextOutput } from '../../../swarmctl/output/text-output.ts';
import { createProgram } from '../../../swarmctl/program.ts';
import { run } from './run.ts';

test('a command that is called is the one of the whole program, without most of the others', async () => {
  const paths = pathsOf(await createProgram(context()));
  assert.ok(paths.length > 100, `${paths.length} names`);
  const whole = await createProgram(context());
  for (const path of paths) {
    const called = await createProgram(context(), path);
    const help = (program: Command) => find(program, path)?.helpInformation();
    assert.equal(help(called), help(whole), path.join(' '));
    assert.ok(pathsOf(called).length < 40, `${path.join(' ')} defines ${pathsOf(called).length}`);
  }
});

test('the version, of the program alone', async () => {
  for (const flag of ['--version', '-v']) {
    const { code, stdout } = await run(undefined, [flag]);
    assert.match(stdout, /^swarmctl version \d+\.\d+\.\d+\S*\n$/);
    assert.equal(code, 0);
  }
});

/** All commands with their aliases, as they are typed. */
function pathsOf(command: Command): string[][] {
  return command.commands.flatMap((child) =>
    [child.name(), ...child.aliases()].flatMap((name) => [
      [name],
      ...pathsOf(child).map((path) => [name, ...path]),
    ]),
  );
}

function find(program: Command, path: readonly string[]): Command | undefined {
  return path.reduce<Command | undefined>(
    (at, name) => at?.commands.find((one) => [one.name(), ...one.aliases()].includes(name)),
    program,
  );
}

function context(): Context {
  return {
    api: new ApiClient('unix:///nowhere'),
    input: new PassThrough(),
    out: new TextOutput(() => new PassThrough()),
    err: new TextOutput(() => new PassThrough()),
    isTerminal: false,
    env: {},
    signals: new EventEmitter(),
    exit: { code: 0 },
  };
}
