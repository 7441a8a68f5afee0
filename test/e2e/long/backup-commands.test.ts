// @covers swarmctl/data manager/data/backups worker/engine/data/restic
// @needs rclone sshd

import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { type BackupServer, startS3, startSftp } from '../../support/backup-servers.ts';
import { onEnd } from '../../support/cleanup.ts';
import { ProjectDirectory } from '../../support/project-directory.ts';
import type { Conversation } from '../conversation.ts';
import { CLIENT_ADDRESS, converges, image, inUrl, Lab, lines, noLab } from '../lab.ts';
import { commandsOf } from '../manual-commands.ts';

const GUIDE = 'docs/guides/backups.md';
const WORKER = 'worker-1';
/** Prints each distinct command line of a host's processes, until its input ends. */
const WATCH_ARGUMENTS = `
  const seen = new Set();
  setInterval(() => {
    for (const pid of fs.readdirSync('/proc').filter(Number))
      fs.readFile('/proc/' + pid + '/cmdline', 'utf8', (_, line) => seen.has(line) || (seen.add(line), console.log(line)));
  }, 100).unref();
  process.stdin.resume();`;

describe('the backup commands', { skip: noLab }, () => {
  let project: ProjectDirectory;
  let lab: Lab;
  let s3: BackupServer;
  let watchers: Conversation[] = [];
  const secrets = ['canary-', 'canary é'];
  const outputs: string[] = [];

  async function attempt(script: string) {
    const setup = `cd ${project.path}; HOME=$PWD`;
    const result = await lab.tryExec(lab.manager, 'sh', '-ec', `${setup}\n${script}`);
    outputs.push(result.stdout, result.stderr);
    return result;
  }
  async function must(script: string): Promise<string> {
    const { code, stdout, stderr } = await attempt(script);
    assert.equal(code, 0, `${script}\n${stdout}\n${stderr}`);
    return stdout;
  }
  async function refused(script: string, cause: RegExp): Promise<string> {
    const { code, stderr } = await attempt(script);
    assert.match(stderr, cause);
    assert.equal(code, 1);
    return stderr;
  }
  const guide = (text: string) =>
    must(
      commandsOf(GUIDE, text)
        .join('\n')
        .replace(/s3:\S+/g, s3.address)
        .replace('CLUSTER_ID', () => "$(swarmctl info --format '{{.Swarm.Cluster.ID}}')"),
    );
  const fileOf = (volume: string) => lab.stateFile(WORKER, `volumes/${volume}/_data/file`);
  const contentOf = (volume: string) => readFile(fileOf(volume), 'utf8');
  const serverOptions = () => ({ lab: { name: lab.name, host: CLIENT_ADDRESS } });

  function deploy(stack: string, policy: object): Promise<string> {
    const app = {
      image: image('busybox'),
      command: 'sleep 1d',
      stop_signal: 'SIGKILL',
      volumes: ['db:/db'],
      deploy: { placement: { constraints: ['node.role==worker'] } },
    };
    project.compose({
      services: { app },
      volumes: { db: { 'x-backup': { target: 'offsite', ...policy } } },
    });
    return must(`swarmctl stack deploy -c compose.yaml ${stack}`);
  }

  before(async () => {
    process.env['SWARMD_FLAGS'] = '--user-api-addr :2378 --log-level debug';
    project = new ProjectDirectory();
    lab = await Lab.up({ workers: 1 });
    s3 = await startS3(serverOptions());
    const { accessKeyId, secretAccessKey } = s3.credentials;
    project.write(
      's3.env',
      `AWS_ACCESS_KEY_ID=${accessKeyId}\nAWS_SECRET_ACCESS_KEY=${secretAccessKey}\n`,
    );
    watchers = lab.hosts.map((host) => lab.talk(host, process.execPath, '-e', WATCH_ARGUMENTS));
  });
  after(async () => {
    for (const watcher of watchers) watcher.end();
    await s3?.stop();
    await lab?.down();
    project?.remove();
  });

  test("the guide's commands back up to S3, and plain restic restores", async () => {
    assert.match(await guide('target add'), /with a new repository/);
    secrets.push(project.read('password').trim());
    await must('swarmctl backup target update offsite --cluster-schedule none');
    await deploy('shop', {});
    await writeFile(fileOf('shop_db'), 'first');
    assert.match(await guide('backup verify'), /Backed up shop_db.*Found no errors in offsite/s);
    await guide('restic restore');
    assert.equal(project.read('restored/_data/file'), 'first');
    await must('swarmctl backup run --cluster');
    assert.match(await must('swarmctl backup ls'), /\(cluster state\)/);
  });

  test('a scheduled backup expires an older one, but no manual one and none of another volume', async () => {
    await deploy('blog', {});
    await must('swarmctl backup run blog_db');
    const manual = await must('swarmctl backup ls -q blog_db');
    await deploy('blog', { schedule: '*/10 * * * * *', keep: { last: 1 } });
    const runs = () => must("swarmctl backup runs --format '{{.Scheduled}} {{.Phase}} {{.Note}}'");
    await converges(async () => assert.match(await runs(), /^true completed expired \w{8}/m));
    await deploy('blog', { keep: { last: 1 } });
    await must('swarmctl backup wait $(swarmctl backup runs -q)');
    const kept = await must("swarmctl backup ls --format '{{.Volume}} {{.ID}}'");
    assert.deepEqual(kept.match(/^\w+/gm), ['blog_db', 'blog_db', 'shop_db']);
    assert.ok(kept.includes(manual));
  });

  test("a deployer sees, backs up and restores only its stack's volumes", async () => {
    await must('swarmctl user create ann --role deployer --stack shop --no-certificate');
    await must('swarmctl user token create ann > token; swarmctl ca > ca.pem');
    const host = `tcp://${inUrl(lab.address(lab.manager))}:2378`;
    const backup = `SWARM_USER_TOKEN=$(cat token) swarmctl -H '${host}' --tlscacert ca.pem backup`;
    const [first, ...others] = lines(await must(`${backup} ls -q`));
    assert.deepEqual(others, []);
    assert.doesNotMatch(await must(`${backup} runs`), /blog|cluster|verify/);
    const forbidden =
      'run blog_db,run --stack blog,run --cluster,verify,target rm offsite,restore shop_db --as blog_copy';
    for (const line of forbidden.split(','))
      await refused(`${backup} ${line}`, /permission denied/);
    await refused(`${backup} restore blog_db --as shop_copy`, /no backup of volume blog_db/);

    await writeFile(fileOf('shop_db'), 'second');
    await must(`${backup} run --stack shop`);
    const output = await must(`echo y | ${backup} restore shop_db --backup ${first}`);
    const [, kept = ''] = /as volume (\S+)\..*Running: shop_app\.1/s.exec(output) ?? [];
    assert.deepEqual([await contentOf('shop_db'), await contentOf(kept)], ['first', 'second']);
    const audit = await must(
      "swarmctl audit --format '{{.User}} {{.Action}} {{.Object}} {{.Stack}}'",
    );
    assert.match(audit, /^ann backup\.restore shop_db shop$/m);
  });

  test('SFTP verifies the host key, and an existing repository needs its password', async (t) => {
    const sftp = await startSftp(serverOptions());
    onEnd(t, () => sftp.stop());
    const { sshKey, knownHosts } = sftp.credentials;
    secrets.push(lines(sshKey)[4] as string);
    project.write('key', sshKey.replaceAll('\n', '\r\n'));
    project.write('hosts', knownHosts);
    project.write('notepad.txt', '\ufeff canary é \r\n');
    const add = `swarmctl backup target add nas '${sftp.address}' --ssh-key key --password-file`;
    const unknown = await refused(`${add} notepad.txt`, /unknown ssh-ed25519 host key/);
    await refused(`${add} notepad.txt --host-key SHA256:other`, /matches none/);
    await must(`${add} notepad.txt --host-key ${/SHA256:\S+/.exec(unknown)}`);
    await must('swarmctl backup run shop_db --target nas');
    assert.equal(
      await must(`restic -r ${sftp.repositoryDir} -p notepad.txt dump latest /_data/file`),
      'first',
    );

    await must(`ssh-keygen -q -t ed25519 -N '' -f other; echo "* $(cat other.pub)" > wrong`);
    await refused(
      'swarmctl backup target update nas --ssh-key key --known-hosts wrong',
      /host key/,
    );
    await must('swarmctl backup target rm nas');
    await refused(`${add} password --known-hosts hosts`, /wrong password/);
    assert.match(await must(`${add} - --known-hosts hosts < notepad.txt`), /existing repository/);
    await must('swarmctl backup restore shop_db --target nas --as shop_copy');
    assert.equal(await contentOf('shop_copy'), 'first');
  });

  test('no secret is in an argument list, a log, a response or a plain file', async () => {
    project.write('wrong.env', project.read('s3.env').replace(/\n$/, 'x'));
    await refused('swarmctl backup target update offsite --s3-credentials wrong.env', /denied/);
    await must('swarmctl backup target ls; swarmctl audit --format json');
    for (const path of [
      'backup-targets',
      'backup-runs',
      'findings',
      'metrics',
      `events?since=1&until=${Date.now() / 1000}`,
    ])
      await must(`curl -fsS --unix-socket /run/swarm/swarmd.sock 'http://api/${path}'`);
    for (const { output } of watchers) assert.match(output, /restic\0/);
    const logs = await Promise.all(lab.hosts.map((host) => lab.verb('logs', host)));
    const seen = [...outputs, ...logs, ...watchers.map(({ output }) => output)].flatMap(lines);
    assert.deepEqual(
      seen.filter((line) => secrets.some((secret) => line.includes(secret))),
      [],
    );
    for (const host of lab.hosts) {
      const grep = 'grep -rlF -f - -D skip --exclude-dir=containerd /var/lib/swarm'.split(' ');
      assert.equal((await lab.tryExecWith(secrets.join('\n'), host, ...grep)).stdout, '');
    }
  });
});
