// @covers swarmctl/commands/stack swarmctl/commands/image swarmctl/stack manager/stacks
// @needs sshd

import assert from 'node:assert/strict';
import { chmodSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { startSftp } from '../../support/backup-servers.ts';
import { LOOPBACK } from '../../support/loopback.ts';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { programPath } from '../../support/tools.ts';
import {
  type CommandResult,
  converges,
  image,
  Lab,
  lines,
  noLab,
  run as runProgram,
} from '../lab.ts';

/** A deployer works in a project directory, through the user API. The data is on the worker. */
const skip = noLab;
const [MANAGER, WORKER] = ['manager', 'worker-1'];
const project = new ProjectDirectory();
const tokens = new Map<string, string>();
let lab: Lab;

const root = (line: string, host = MANAGER) => lab.swarmctl(host, ...line.split(' '));
/** A shell in the project directory, where `stack` runs `swarmctl stack` as the user. */
const shellOf = (script: string, user = 'shop') => [
  ...['env', '-C', project.path, `SWARM_HOST=tcp://${lab.address(MANAGER)}:2378`],
  ...[`SWARM_USER_TOKEN=${tokens.get(user)}`, `DOCKER_CONFIG=${project.path}/docker`],
  ...['sh', '-c', `PATH=$PWD/bin:$PATH; ${script}`],
];
const attempt = (script: string, user?: string) => lab.tryExec(MANAGER, ...shellOf(script, user));
const talk = (script: string) => lab.talk(MANAGER, ...shellOf(script));
const sh = async (script: string, user?: string) => outputOf(await attempt(script, user));
const deploy = (flags = '') => sh(`WORD=hello stack deploy ${flags}`);
const oneOffs = () => root('service ls -q -f label=swarm.stack.one-off');
const volumes = async (host: string) => lines(await root('volume ls -q', host)).sort();

function outputOf({ code, stderr, stdout }: CommandResult): string {
  assert.equal(code, 0, `${stdout}${stderr}`);
  return stdout.trim();
}

async function fails(script: string, code: number, message: RegExp, user?: string): Promise<void> {
  const result = await attempt(script, user);
  assert.match(result.stderr, message);
  assert.equal(result.code, code, result.stderr);
}

function compose(dbRole: string): void {
  const base = { image: image('busybox'), init: true, command: 'sleep 9999' };
  const update_config = { monitor: '100ms' };
  const services = {
    db: {
      ...base,
      // biome-ignore lint/suspicious/noTemplateCurlyInString: Compose interpolates it
      environment: { WORD: '${WORD:?}' },
      secrets: ['key'],
      volumes: ['data:/data', '/anonymous', 'common:/common'],
      deploy: { update_config, placement: { constraints: [`node.role==${dbRole}`] } },
    },
    web: {
      ...base,
      command: ['sh', '-c', 'echo web is up; echo -n page >/tmp/index.html; exec httpd -f -h /tmp'],
      ports: ['8000:80'],
      depends_on: ['db'],
      deploy: { update_config, replicas: 2 },
    },
    proxy: {
      ...base,
      network_mode: 'service:api',
      volumes: ['/cache'],
      command: 'httpd -f -h /cache',
    },
    api: { ...base, extra_hosts: ['old:192.0.2.1'] },
    agent: { ...base, volumes: ['/state'], deploy: { mode: 'global' } },
    tool: { ...base, profiles: ['tools'], volumes: ['data:/data'], command: 'cat /data/row' },
  };
  const declared = { data: {}, common: { external: true, name: `common-${dbRole}` } };
  project.compose({ name: 'shop', services, volumes: declared, secrets: { key: { file: 'key' } } });
}

before(async () => {
  if (skip) return;
  process.env['SWARMD_FLAGS'] = '--user-api-addr :2378';
  lab = await Lab.up({ workers: 1 });
  const users = { shop: 'deployer --stack shop', blog: 'deployer --stack blog', ops: 'operator' };
  for (const [name, role] of Object.entries(users)) {
    await root(`user create ${name} --role ${role} --no-certificate`);
    tokens.set(name, await root(`user token create ${name}`));
  }
  await root('volume create --label swarm.shared-with=shop common-worker', WORKER);
  await root('volume create --label swarm.shared-with=shop common-manager');
  project.write('ca.pem', await root('ca'));
  project.write('bin/stack', '#!/bin/sh\nexec swarmctl --tlscacert ca.pem stack "$@"\n');
  project.write('key', 'sesame\n');
  await sh('chmod +x bin/stack');
  compose('worker');
});
after(async () => {
  await lab?.down();
  project.remove();
});

test('pull fetches the image where the service may run, and the deploy uses it', {
  skip,
}, async () => {
  assert.match(await sh('WORD=x stack pull db'), /db: pulled on worker-1$/);
  assert.equal(await root('images -aq'), '');
  const digest = await root('images -a --digests --format {{.Digest}}', WORKER);
  await deploy();
  assert.match(await sh('stack ps --no-trunc db'), new RegExp(`@${digest} `));
});

test('exec, cp, ps and logs take short names, and need no variable', { skip }, async () => {
  await sh(`echo one | stack exec db sh -c 'cat >/data/row; echo two >/anonymous/row'`);
  await fails(`stack exec db sh -c 'echo oops >&2; exit 3'`, 3, /^oops/);
  assert.equal(
    await sh(
      'stack cp db:/data/row row && stack cp row web:/row && stack exec --index 2 web cat /row',
    ),
    'one',
  );
  assert.equal(await sh('stack -p shop ps --format {{.Name}} db'), 'shop_db.1');
  assert.equal(await sh('stack logs --no-log-prefix web'), 'web is up\nweb is up');
});

test("run has the service's environment, secrets, network and data", { skip }, async () => {
  const script =
    'echo $WORD $X; cat /run/secrets/key /data/row /anonymous/row -; wget -qO- web; exit 7';
  const { code, stdout, stderr } = await attempt(
    `echo piped | stack run --rm -e 'X={{x}}' db sh -c '${script}'`,
  );
  assert.deepEqual([stdout, stderr, code], ['hello {{x}}\nsesame\none\ntwo\npiped\npage', '', 7]);
  assert.equal(await oneOffs(), '');
  await sh('head -c 5000000 /dev/urandom >blob && stack run db cat <blob | cmp - blob');
  await fails('stack run -u nobody-at-all db true', 125, /nobody-at-all/);
  await fails('stack run db no-such-program', 127, /no-such-program/);
  await sh(`stack exec --index 2 agent sh -c 'echo second >/state/row'`);
  assert.equal(await sh('stack run --index 2 agent cat /state/row'), 'second');
});

test('run reaches sidecars on localhost, and a sidecar never runs alone', { skip }, async () => {
  assert.equal(
    await sh(`stack run proxy sh -c 'echo cached >/cache/index.html; wget -qO- web'`),
    'page',
  );
  assert.equal(await sh('stack run api wget -qO- 127.0.0.1'), 'cached');
  await fails('stack stop proxy', 1, /stops only with its service: name api/);
  await sh('stack stop api');
  await fails('stack run --no-deps proxy true', 1, /that replica is not running/);
  await fails('stack run api true', 1, /add --no-deps/);
  await sh('stack run --no-deps api true && stack restart proxy');
  assert.equal(await sh('stack exec proxy cat /cache/index.html'), 'cached');
});

test('run and restart report the edits that they ignore', { skip }, async (t) => {
  const warnings = async (script: string) => {
    const result = await attempt(script);
    outputOf(result);
    return result.stderr;
  };
  assert.equal(await warnings('WORD=hello stack run db true'), '');
  assert.match(await warnings('WORD=bye stack run db true'), /db: environment: ~ WORD.*pre_start/s);
  const terminal = talk(`WORD=bye script -qec 'stack run db true' /dev/null`);
  await terminal.says(/Run the deployed version anyway/);
  terminal.send('n\n');
  assert.equal(await terminal.ended(), 1);

  assert.equal(await warnings('WORD=bye stack restart --dry-run'), '');
  project.write('key', 'edited\n');
  t.after(() => project.write('key', 'sesame\n'));
  assert.match(await warnings('WORD=hello stack restart --dry-run'), /db: secrets: .*key/);
  assert.equal(await warnings('WORD=hello stack restart --dry-run web'), '');
});

test('run has a terminal if the caller has one', { skip }, async () => {
  const terminal = talk(
    `script -qec 'stty rows 31 cols 99; stack run db sh -c "stty size; exec sh"' /dev/null`,
  );
  await terminal.says(/31 99.*# /s);
  terminal.send('exit 5\n');
  assert.equal(await terminal.ended(), 5);
});

test('a run gets signals, no traffic and no line in a plan', { skip }, async () => {
  const run = talk(
    `echo $$ >pid; exec stack run web sh -c 'trap "exit 9" TERM; httpd -h /etc; echo up; sleep 999 & wait'`,
  );
  await run.says(/up/);
  for (let count = 0; count < 6; count++) assert.equal(await lab.http(MANAGER, 8000), 'page');
  assert.equal(
    await sh(`stack exec db sh -c 'for i in 1 2 3 4 5 6; do wget -qO- web; done'`),
    'page'.repeat(6),
  );
  assert.match(await deploy('--prune'), /has no changes.*is healthy/s);
  await sh('kill -TERM $(cat pid)');
  assert.equal(await run.ended(), 9);
});

test('a run blocks a move of its data, and ends with its killed client', { skip }, async () => {
  const run = talk(`echo $$ >pid; exec stack run db sh -c 'echo up; sleep 999'`);
  await run.says(/up/);
  const move = await lab.trySwarmctl(MANAGER, 'volume', 'move', 'shop_data', '--to', MANAGER);
  assert.match(move.stderr, /in use by the one-off job/);
  await sh('kill -KILL $(cat pid)');
  await converges(async () =>
    assert.equal(await root('ps -aq -f label=swarm.stack.one-off', WORKER), ''),
  );
  assert.equal(await oneOffs(), '');
});

test('run deploys a service behind a profile once, without starting it', { skip }, async () => {
  assert.equal(await sh('WORD=hello stack run tool'), 'one');
  const job = await sh('WORD=hello stack run -d tool');
  await converges(async () => assert.equal(await root(`service logs --raw ${job}`), 'one'));
  assert.equal(await sh('stack history -q; stack ps -q tool'), '1\n2');
  await root(`service rm ${job}`);
});

test('stop and start keep replicas, VIPs and data, and restart leaves no drift', {
  skip,
}, async () => {
  const vips = () => root('service inspect -f {{.Endpoint.VirtualIPs}} shop_web');
  const before = await vips();
  await sh('stack stop', 'ops');
  assert.equal(await root('--cluster ps -q'), '');
  assert.match(await sh('stack ls; stack services'), /shop +5 +stopped.*0\/2 \(stopped\)/s);
  assert.match(await root('why shop_web'), /the service is stopped/);
  assert.equal(await sh('stack run db cat /data/row /anonymous/row'), 'one\ntwo');
  await sh('stack start', 'ops');
  assert.equal(await lab.http(MANAGER, 8000), 'page');
  assert.equal(await vips(), before);
  assert.equal(await sh('stack exec db cat /anonymous/row; stack ps -q tool'), 'two');

  await sh('stack exec web touch /old; stack restart web && stack exec web test ! -e /old');
  assert.match(await deploy('--dry-run'), /has no changes/);
});

test('other roles are refused, and the audit log has the commands', { skip }, async () => {
  for (const command of ['run db true', 'exec db true', 'stop', 'restart', 'pull', 'down -v'])
    await fails(`WORD=x stack ${command}`, 1, /permission denied/, 'blog');
  await fails('stack run db true', 1, /permission denied/, 'ops');
  await fails(
    'swarmctl --tlscacert ca.pem kill shop_db.1',
    1,
    /not the container of a one-off job/,
  );
  const audit = await root('audit');
  assert.match(audit, /shop .*service\.run +shop_db.*cat \/data\/row/);
  assert.match(audit, /ops .*service\.stop +shop_web/);
});

test('over SSH, run repairs a crashing service that has a local-only image', {
  skip,
}, async (t) => {
  const bin = lab.file(MANAGER, 'bin');
  const sshd = await startSftp({ commandPath: `${bin}:${process.env['PATH']}` });
  const other = new ProjectDirectory();
  t.after(() => sshd.stop().finally(() => other.remove()));
  other.write('key', sshd.credentials.sshKey);
  other.write('known_hosts', sshd.credentials.knownHosts);
  const options = `-F /dev/null -i key -o UserKnownHostsFile=${other.path}/known_hosts`;
  other.write('ssh', `#!/bin/sh\nexec ${programPath('ssh')} ${options} "$@"\n`);
  for (const file of ['key', 'ssh']) chmodSync(`${other.path}/${file}`, 0o700);
  other.write(
    'app/Dockerfile',
    `FROM ${image('busybox')}\nVOLUME /state\nENTRYPOINT ["sh", "-c"]\n`,
  );
  const app = {
    build: './app',
    init: true,
    command: ['cat /state/conf && exec sleep 9999'],
    configs: ['conf'],
    deploy: {
      restart_policy: { delay: '1s' },
      update_config: { monitor: '100ms' },
      placement: { constraints: ['node.role==worker'] },
    },
  };
  other.compose({ name: 'wiki', services: { app }, configs: { conf: { content: 'repaired' } } });
  const env = {
    SWARM_HOST: lab
      .socket(MANAGER)
      .replace('unix://', `ssh://backup-test@${LOOPBACK}:${sshd.port}`),
    SWARM_SSH_REUSE: '0',
    DOCKER_CONFIG: `${other.path}/docker`,
    PATH: `${other.path}:${bin}:${process.env['PATH']}`,
  };
  const stack = (line: string, stdin = '') =>
    runProgram('env', ['-C', other.path, 'sh', '-c', `swarmctl stack ${line}`], stdin, env);
  for (const command of ['deploy', 'start']) {
    const { code, stderr } = await stack(command);
    assert.match(stderr, /Service app failed/);
    assert.equal(code, 1);
  }
  outputOf(await stack(`run app 'cat /conf - >/state/conf'`, ' by hand'));
  outputOf(await stack('restart'));
  assert.equal(outputOf(await stack('exec app cat /state/conf')), 'repaired by hand');
  assert.equal(
    outputOf(await stack('run --entrypoint= app head -c 9000000 /dev/zero | wc -c')),
    '9000000',
  );
  assert.match((await stack('down -v')).stderr, /Deleted wiki_app.* on worker-1/);
});

test('down --volumes asks, and deletes only what the stack owns', { skip }, async () => {
  await root('service update -d --constraint-rm node.role==worker shop_db');
  await root('volume update --standby 1m shop_data');
  await converges(() =>
    fails('stack down -v --dry-run', 0, /shop_data on worker-1, with its standby copy on manager/),
  );
  await fails('stack down -v db', 1, /db is a service of stack shop/);
  const terminal = talk(`script -qec 'stack down -v' /dev/null`);
  await terminal.says(/common-worker is kept.*shop_data on worker-1.*\[y\/N\]/s);
  terminal.send('n\n');
  assert.equal(await terminal.ended(), 1);
  assert.equal(await sh('stack exec db cat /data/row'), 'one');

  await sh('stack down -v');
  assert.deepEqual(
    [await volumes(MANAGER), await volumes(WORKER)],
    [['common-manager'], ['common-worker']],
  );
  assert.equal(
    await lab.exec(
      MANAGER,
      'find',
      lab.stateFile(MANAGER, ''),
      '-path',
      '*shop_data*',
      '-name',
      'row',
    ),
    '',
  );
  await deploy('-s db');
  assert.equal(await sh('stack exec db find /data /anonymous -type f'), '');
  assert.doesNotMatch((await attempt('stack down -v --dry-run')).stderr, /standby/);
});

test('a lost node ends a run, fails down --volumes, and does not block a deploy', {
  skip,
}, async () => {
  const run = talk(`stack run db sh -c 'touch /data/row; echo up; sleep 999'`);
  await run.says(/up/);
  await lab.verb('poweroff', WORKER);
  assert.equal(await run.ended(), 125);
  await sh('stack down');
  await fails('stack down -v', 1, /Failed to delete shop_data on worker-1: node worker-1 is down/);
  compose('manager');
  await deploy('-s db');
  assert.equal(await sh('stack exec db ls /data'), '');
});

test('a copy that down --volumes missed is never mounted again', { skip }, async () => {
  await fails('stack down -v', 1, /volume rm worker-1\/shop_data/);
  await lab.verb('restart', WORKER);
  compose('worker');
  await deploy('-d -s db');
  await converges(async () => assert.match(await sh('stack ps --no-trunc'), /a stale copy/));
  await sh('stack down -v');
  await deploy('-s db');
  assert.equal(await sh('stack exec db ls /data'), '');
});
