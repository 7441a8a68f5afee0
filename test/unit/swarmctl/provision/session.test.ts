import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { type TestContext, test } from 'node:test';
import { Machine } from '../../../../swarmctl/cluster/provision/remote/machine.ts';
import { BOOTSTRAP, Session } from '../../../../swarmctl/cluster/provision/remote/session.ts';

const skip = process.getuid?.() !== 0 && 'needs root';

/** A local login shell that prints a greeting, started as sshd starts it. */
function localMachine(t: TestContext): Machine {
  return new Machine({ host: 'local' }, async () => {
    const shell = spawn('sh', ['-c', `printf welcome; exec ${BOOTSTRAP.join(' ')}`]);
    const session = new Session('local', shell);
    t.after(() => session.close());
    return { session, login: await session.open(() => assert.fail('root needs no password')) };
  });
}

test('arguments and input reach a script unchanged', { skip }, async (t) => {
  const args = ['', ' a\n1 ', '$(echo canary)', `\\c'"%s`, '-n', 'ü*'];
  const output = await localMachine(t).run('printf "%s|" "$@"; cat', { args, input: 'é\0\n' });
  assert.equal(output, `${args.join('|')}|é\0\n`);
});

test('a machine stays usable after unread input, a failure, a timeout and a disconnect', {
  skip,
}, async (t) => {
  const machine = localMachine(t);
  const input = 'unread\n'.repeat(50_000);
  await assert.rejects(machine.run('echo full >&2; exit 3', { input }), { reason: 'full' });
  const endless = 'while echo; do sleep 0.1; done';
  await assert.rejects(machine.run(endless, { timeoutMs: 1 }), { kind: 'timeout' });
  await machine.login();
  await machine.run('kill $$').catch(() => {});
  await machine.run('true').catch((error) => assert.equal(error.kind, 'disconnected'));
  assert.equal(await machine.run('echo again'), 'again\n');
});
