import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmod, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { missingOptions } from '../../../swarmctl/client/ssh/multiplex.ts';
import { onEnd, tempDir } from '../../support/cleanup.ts';
import { FakeEngine, frame } from './fake-engine.ts';
import { run } from './run.ts';
import { routes } from './swarm-fixture.ts';

/** An `ssh` that notes how it was called and does this. */
async function useSsh(t: TestContext, script: string): Promise<() => Promise<string[]>> {
  const dir = await tempDir(t);
  const [program, calls] = [join(dir, 'ssh'), join(dir, 'calls')];
  await writeFile(
    program,
    `#!/bin/sh\n[ "$1" != -G ] || exit\necho "$*" >>'${calls}'\n${script}\n`,
  );
  await chmod(program, 0o755);
  const { PATH } = process.env;
  process.env['PATH'] = `${dir}:${PATH}`;
  onEnd(t, () => {
    process.env['PATH'] = PATH;
  });
  return async () => (await readFile(calls, 'utf8')).trimEnd().split('\n');
}

test('ssh://: requests one after the other with one login, and connections both ways', async (t) => {
  const engine = await FakeEngine.start();
  onEnd(t, () => engine.stop());
  const swarmctl = `'${process.execPath}' --import tsx swarmctl/main.ts`;
  const calls = await useSsh(
    t,
    `printf Welcome; exec ${swarmctl} -H '${engine.host}' system dial-stdio`,
  );
  const env = { SWARM_HOST: 'ssh://me@node-1:2222/run/other.sock' };

  engine.serve(routes);
  const nodes = await run(undefined, ['node', 'ls', '-q'], { env });
  assert.deepEqual(nodes, { code: 0, stdout: 'n1\nn2\n', stderr: '' });
  assert.deepEqual(await calls(), [
    '-l me -p 2222 -T -- node-1 swarmctl -H unix:///run/other.sock system dial-stdio',
  ]);

  engine.serve({
    'POST /containers/web/exec': { json: { Id: 'e1' } },
    'POST /exec/e1/start': {
      upgrade: (socket) => {
        socket.once('data', (typed) => socket.end(frame('stdout', `you typed ${typed}`)));
      },
    },
    'GET /exec/e1/json': { json: { ExitCode: 3 } },
  });
  const exec = await run(undefined, ['exec', '-i', 'web', 'cat'], { env, stdin: 'hello' });
  assert.deepEqual(exec, { code: 3, stdout: 'you typed hello', stderr: '' });
});

test('ssh://: what ssh says when it fails is the reason', async (t) => {
  await useSsh(t, 'echo "me@node-1: Permission denied (publickey)." >&2; exit 255');
  const said = async (host: string) => (await run(undefined, ['-H', host, 'ps'])).stderr;
  assert.equal(
    await said('ssh://me@node-1'),
    'ssh://me@node-1: me@node-1: Permission denied (publickey).\n',
  );
  assert.match(await said('ssh://-oProxyCommand=x'), /invalid host ssh:\S+: use ssh:/);
});

test('the end of ssh:// says when there is no daemon', async () => {
  const { code, stderr } = await run(undefined, ['-H', 'unix:///none', 'system', 'dial-stdio']);
  assert.match(stderr, /^Cannot connect to swarmd at unix:\/\/\/none: no such socket/);
  assert.equal(code, 1);
});

test("connections are shared per ssh configuration, and the user's settings take precedence", () => {
  const options = (...settings: string[]) => {
    const words = ['-G', '-T', '-F', 'none', ...settings.map((text) => `-o${text}`), 'vm1'];
    return missingOptions(execFileSync('ssh', words, { encoding: 'utf8' }), '/private').join(' ');
  };
  assert.match(options(), /ConnectTimeout.*ServerAliveInterval.*ControlPath=\/private\/\w{16} /);
  assert.notEqual(options('ProxyJump=staging'), options('ProxyJump=production'));
  assert.equal(options('ControlPath=/own', 'ConnectTimeout=1', 'ServerAliveInterval=1'), '');
});
