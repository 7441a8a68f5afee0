import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { onEnd } from '../../support/cleanup.ts';
import { eventually } from '../../support/eventually.ts';
import { FakeEngine } from './fake-engine.ts';
import { FakeTerminal, type RunOptions, run } from './run.ts';

const LOGIN = 'login -u me --password-stdin r.example:5000';

async function setUp(t: TestContext, config: object) {
  const dir = mkdtempSync(join(tmpdir(), 'login-'));
  const engine = await FakeEngine.start();
  onEnd(t, () => engine.stop());
  onEnd(t, () => rmSync(dir, { recursive: true }));
  engine.serve({ 'POST /auth': { json: { Status: 'Login Succeeded' } } });
  const file = join(dir, 'config.json');
  writeFileSync(file, JSON.stringify(config));
  const env = { DOCKER_CONFIG: dir, PATH: `${dir}:${process.env['PATH']}` };
  const swarmctl = (line: string, options: RunOptions = { stdin: 'secret\r\n' }) =>
    run(engine, line.split(' '), { env, ...options });
  return { dir, engine, file, swarmctl, saved: () => JSON.parse(readFileSync(file, 'utf8')) };
}

test('login stores a verified password for its owner alone, and logout removes it', async (t) => {
  const other = { currentContext: 'default', auths: { 'other.example': { auth: 'eDp5' } } };
  const { engine, file, saved, swarmctl } = await setUp(t, other);
  const { stderr, stdout } = await swarmctl(LOGIN);
  assert.equal(stdout, 'Login Succeeded\n');
  assert.match(stderr, /stored unencrypted in .*config\.json/);
  assert.deepEqual(engine.sent('POST /auth'), {
    username: 'me',
    password: 'secret',
    serveraddress: 'r.example:5000',
  });
  assert.deepEqual(saved().auths['r.example:5000'], { auth: btoa('me:secret') });
  assert.equal(statSync(file).mode & 0o777, 0o600);
  assert.match(
    (await swarmctl('login r.example:5000')).stdout,
    /existing credentials.*\nLogin Succeeded/,
  );
  assert.match((await swarmctl('logout https://r.example:5000/v2/')).stdout, /^Removing login/);
  assert.deepEqual(saved(), other);
  assert.equal((await swarmctl('logout')).stdout, 'Not logged in to https://index.docker.io/v1/\n');
});

test('login stores nothing that is refused or incomplete', async (t) => {
  const { engine, file, saved, swarmctl } = await setUp(t, {});
  engine.serve({ 'POST /auth': { status: 401, json: { message: 'unauthorized: wrong' } } });
  const cases = {
    [LOGIN]: /unauthorized: wrong/,
    'login --password-stdin r.example': /requires --username/,
    'login -u me -p x --password-stdin r.example': /mutually exclusive/,
    'login -u me r.example': /without a terminal/,
  };
  for (const [line, message] of Object.entries(cases)) {
    const { code, stderr } = await swarmctl(line);
    assert.match(stderr, message);
    assert.equal(code, 1);
  }
  assert.deepEqual(saved(), {});
  writeFileSync(file, '{broken');
  assert.match((await swarmctl(LOGIN)).stderr, /^[^\n]*config\.json/);
  assert.equal(readFileSync(file, 'utf8'), '{broken');
});

test('login and logout use the credential store', async (t) => {
  const { dir, saved, swarmctl } = await setUp(t, { credsStore: 'fake' });
  assert.match((await swarmctl(LOGIN)).stderr, /docker-credential-fake is not installed/);
  writeFileSync(join(dir, 'docker-credential-fake'), `#!/bin/sh\ncat > ${dir}/$1\n`, {
    mode: 0o755,
  });
  assert.equal((await swarmctl(LOGIN)).stderr, '');
  const stored = JSON.parse(readFileSync(join(dir, 'store'), 'utf8'));
  assert.deepEqual(stored, { ServerURL: 'r.example:5000', Username: 'me', Secret: 'secret' });
  assert.deepEqual(saved().auths, { 'r.example:5000': {} });
  await swarmctl('logout r.example:5000');
  assert.equal(readFileSync(join(dir, 'erase'), 'utf8'), 'r.example:5000');
  assert.deepEqual(saved().auths, {});
});

test('login prompts at a terminal, without echoing the password', async (t) => {
  const { saved, swarmctl } = await setUp(t, {});
  const terminal = new FakeTerminal();
  const done = swarmctl('login r.example', { terminal });
  for (const [question, answer] of [
    ['Username: ', 'me'],
    ['Password: ', 'secret'],
  ] as const) {
    await eventually(() => assert.ok(terminal.output.text.includes(question)));
    terminal.type(`${answer}\r`);
  }
  assert.doesNotMatch((await done).stdout, /secret/);
  assert.deepEqual(saved().auths, { 'r.example': { auth: btoa('me:secret') } });
});
