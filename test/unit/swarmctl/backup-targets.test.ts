import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { parsePassword } from '../../../swarmctl/data/target-access/password.ts';
import { parseS3Keys } from '../../../swarmctl/data/target-access/s3.ts';
import { parseKnownHosts, parseSshKey } from '../../../swarmctl/data/target-access/sftp.ts';
import { tempDir } from '../../support/cleanup.ts';
import { eventually } from '../../support/eventually.ts';
import { type Case, testCases } from './cases.ts';
import { FakeEngine } from './fake-engine.ts';
import { FakeTerminal, run } from './run.ts';

const CREATE = 'POST /backup-targets/create';
const UPDATE = 'POST /backup-targets/nas/update';
const Cluster = { Schedule: '@daily', TimeZone: 'Asia/Tokyo', Keep: 'daily=7' };
const nas = { Name: 'nas', Address: 's3:http://nas/b', Cluster };
const result = { json: { ID: 't1', Initialized: true, Warnings: [] } };
const routes = {
  'GET /backup-targets': { json: [nas] },
  'GET /backup-targets/nas': { json: nas },
  [CREATE]: result,
  [UPDATE]: result,
};
const KEYS = { AWS_CA_BUNDLE: '/unread', AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'key' };
const Credentials = { AccessKeyID: 'id', SecretAccessKey: 'key' };
const target = (line: string) => ['backup', 'target', ...line.split(' ')];
const refused = (line: string, stderr: RegExp, env = {}): Case => ({
  args: target(line),
  routes,
  env,
  code: 1,
  stderr,
});
const updated = (flags: string, body: object): Case => ({
  args: target(`update nas ${flags}`),
  routes,
  env: KEYS,
  stdout: ['nas'],
  sent: { [UPDATE]: body },
});

testCases('backup target', [
  {
    args: target('add b s3://bucket/a --password-file -'),
    routes: { ...routes, 'GET /backup-targets': { json: [] } },
    env: { ...KEYS, AWS_ENDPOINT_URL: 'http://nas:9000', RESTIC_PASSWORD: 'other' },
    stdin: 'secret\r\n',
    sent: {
      [CREATE]: {
        Name: 'b',
        Address: 's3:http://nas:9000/bucket/a',
        Password: 'secret',
        Credentials,
      },
    },
    stdout: /Added target b, with a new repository/,
    stderr: /no backup of the cluster's state .* is scheduled/,
  },
  {
    args: target('update nas --s3-credentials -'),
    routes,
    env: { AWS_REGION: 'eu-west-1', AWS_DEFAULT_REGION: 'eu-west-1' },
    stdin: 'AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=key\n',
    stdout: ['nas'],
    sent: { [UPDATE]: { Credentials } },
  },
  {
    ...updated('--credentials', { Credentials: { ...Credentials, Region: 'eu-west-1' } }),
    env: { ...KEYS, AWS_REGION: 'eu-west-1' },
  },
  refused('add b s3://bucket --s3-credentials -', /does not apply to credentials from a file/, {
    AWS_ENDPOINT_URL: 'http://nas:9000',
  }),
  refused('add b /b', /password is required/),
  refused('add b /c', /RESTIC_PASSWORD starts or ends with white space/, {
    RESTIC_PASSWORD: 'a\r',
  }),
  refused('add b /b --password-file canary', /^--password-file: no such file\n$/),
  refused('add b /b --password-file /dev/zero', /over the limit/),
  refused('add nas /b', /already exists/),
  refused('add b relative', /absolute path\nUse s3:/),
  refused('add b /b --cluster-keep 7', /RULE=COUNT/),
  refused('add b /b --ssh-key key', /--ssh-key applies only to SFTP/),
  refused('add b s3:nas/b', /requires an access key/),
  refused('add b s3:nas/c', /expire/, { ...KEYS, AWS_SESSION_TOKEN: 'a' }),
  refused('add b s3:nas/b --s3-credentials - --password-file -', /only one option/),
  refused('update nas', /nothing to update/, KEYS),
  updated('--credentials', { Credentials }),
  updated('--cluster-keep all', { Cluster: { ...Cluster, Keep: '' } }),
  updated('--cluster-schedule none', { Cluster: { Schedule: '', TimeZone: '', Keep: 'daily=7' } }),
]);

async function generatePassword(t: TestContext) {
  const engine = await FakeEngine.start();
  t.after(() => engine.stop());
  engine.serve(routes);
  const terminal = new FakeTerminal();
  const ended = run(engine, target('add b /b'), { terminal });
  let answeredAt = 0;
  const asks = () => eventually(() => assert.match(terminal.output.text.slice(answeredAt), /: $/));
  const answer = async (text: string) => {
    await asks();
    assert.ok(!engine.asked.includes(CREATE));
    answeredAt = terminal.output.text.length;
    terminal.type(`${text}\r`);
  };
  await answer('');
  await asks();
  const [password = ''] = /(\w{5}-){5}\w{5}/.exec(terminal.output.text) ?? [];
  return { answer, ended, engine, password };
}

test('a generated password is sent only after the user has entered it', async (t) => {
  const { answer, ended, engine, password } = await generatePassword(t);
  for (const text of ['typo', password]) await answer(text);
  const { code, stdout } = await ended;
  assert.equal(code, 0);
  assert.doesNotMatch(stdout, /typo/);
  assert.equal((engine.sent(CREATE) as { Password: string }).Password, password);
});

test('a password that the user cannot repeat initializes nothing', async (t) => {
  const { answer, ended, engine } = await generatePassword(t);
  for (const text of ['', 'y', 'yes']) await answer(text);
  assert.equal((await ended).code, 1);
  assert.ok(!engine.asked.includes(CREATE));
});

test('a password file is read as restic reads it, or refused', () => {
  const utf16 = () => Buffer.from('\ufeffé b\r\n', 'utf16le');
  for (const file of [
    'é b',
    '\ufeffé b\r\n',
    '\n\t é b\u00a0\u0085\n\n',
    utf16(),
    utf16().swap16(),
  ])
    assert.equal(parsePassword(Buffer.from(file)), 'é b');
  for (const [file, cause] of [
    [' \n', /empty/],
    ['a\nuser: ann\n', /several lines/],
    ['\ufeff\ufeffa', /invisible/],
    [Buffer.from('é', 'latin1'), /UTF-8/],
    [Buffer.from('no BOM', 'utf16le'), /UTF-8/],
  ] as const)
    assert.throws(() => parsePassword(Buffer.from(file)), cause);
});

test('an access key comes from an env file or a profile', () => {
  const parse = (text: string, profile?: string) => parseS3Keys(Buffer.from(text), profile);
  const env = '\ufeffexport AWS_ACCESS_KEY_ID="id" # ours\r\nAWS_SECRET_ACCESS_KEY="a #b="\r\n';
  assert.deepEqual(parse(env), { AccessKeyID: 'id', SecretAccessKey: 'a #b=', Region: undefined });
  const ini =
    '[a]\naws_access_key_id=a\n[b]\naws_access_key_id = id\naws_secret_access_key = key\nregion = eu';
  assert.deepEqual(parse(ini, 'b'), { ...Credentials, Region: 'eu' });
  assert.throws(() => parse(ini), /no profile "default"/);
  assert.throws(() => parse(ini, 'a'), /AWS_SECRET_ACCESS_KEY is missing/);
});

test("OpenSSH's keys, hashed hosts and fingerprints are understood", async (t) => {
  const cwd = await tempDir(t);
  const keygen = (...args: string[]) =>
    `${execFileSync('ssh-keygen', args, { cwd, stdio: 'pipe' })}`;
  keygen('-t', 'ed25519', '-f', 'key', '-N', '');
  keygen('-t', 'ed25519', '-f', 'locked', '-N', 'passphrase', '-a', '1');
  const read = (name: string) => readFile(join(cwd, name));
  const [key, pub, locked] = await Promise.all([read('key'), read('key.pub'), read('locked')]);
  assert.equal(parseSshKey(Buffer.from(`${key}`.trim().replaceAll('\n', '\r\n'))), `${key}`);
  assert.throws(() => parseSshKey(pub), /not a private key/);
  assert.throws(() => parseSshKey(locked), /passphrase/);

  await writeFile(
    join(cwd, 'hosts'),
    `other,[nas]:2222 ${pub}*.lan,!b.lan ${pub}@revoked old ${pub}`,
  );
  keygen('-H', '-f', 'hosts');
  const hosts = await read('hosts');
  for (const name of ['[nas]:2222', 'a.lan']) {
    const found = parseKnownHosts(hosts, name).map(({ fingerprint }) => fingerprint);
    assert.deepEqual(found, [keygen('-lf', 'key.pub').split(' ')[1]]);
  }
  for (const name of ['nas', 'b.lan', 'old'])
    assert.throws(() => parseKnownHosts(hosts, name), /no key/);
});
