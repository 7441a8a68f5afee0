/** An ordinary week with a Django project. After `cluster create`, nothing logs in to a machine. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { after, before, describe, type TestContext, test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { pushDebianImage } from '../debian-image.ts';
import { converges, type Lab, lines, noLab } from '../lab.ts';
import { trustedImage } from '../package/bare-hosts.ts';
import type { Laptop } from '../package/laptop.ts';
import type { Machine } from '../package/machine.ts';
import { provisioningLab, start } from '../provisioning.ts';

const WEEK = join(import.meta.dirname, '../week');
const VISITOR = ['node', join(WEEK, 'visitor.mjs')];

interface Visit {
  files: string[];
  failures: string[];
}

describe('the second week', { skip: noLab }, () => {
  let lab: Lab;
  let laptop: Laptop;
  let machines: readonly Machine[];
  let entries = ['vm1', 'vm2', 'vm3'];
  /** Every file whose upload was acknowledged. */
  const uploaded: string[] = [];
  let crashedTask = '';

  /** Returns stdout and stderr. */
  async function swarmctl(t: TestContext, line: string, expected = 0): Promise<string> {
    const { code, stdout } = await laptop.tryRun('sh', '-c', `exec 2>&1; swarmctl ${line}`);
    t.diagnostic(`$ swarmctl ${line}\n${stdout}`);
    assert.equal(code, expected, `swarmctl ${line}\n${stdout}`);
    return stdout;
  }
  const query = async (line: string) => lines(await laptop.run('sh', '-c', `swarmctl ${line}`));
  const tasksOf = (service: string, field: string) =>
    query(`service ps -f desired-state=running --format {{.${field}}} ${service}`);
  const home = () =>
    laptop.run(
      ...['curl', '-fsS', '--cacert', '../ca.pem', '--connect-to', `::${entries[0]}:`],
      'https://shop.test/',
    );
  const release = (version: number, page = 'return "ok"', start = '') =>
    laptop.write(
      'shop/shop/release.py',
      `VERSION = ${version}\n${start}\ndef page():\n    ${page}\n`,
    );
  const override = (web: object) =>
    laptop.write('shop/compose.override.yaml', JSON.stringify({ services: { web } }));

  /** Returns the requests that failed during `action`. */
  async function visited(action: () => Promise<unknown>): Promise<string[]> {
    const visitor = laptop.spawn([...VISITOR, 'browse', '../ca.pem', ...entries]);
    const result = json(visitor.stdout!) as Promise<Visit>;
    await action().finally(() => visitor.stdin?.end());
    const { files, failures } = await result;
    assert.notEqual(files.length, 0, failures.join('\n'));
    uploaded.push(...files);
    return failures;
  }
  const lossless = async (action: () => Promise<unknown>) =>
    assert.deepEqual(await visited(action), []);

  async function assertAllFiles(): Promise<void> {
    const check = [...VISITOR, 'check', '../ca.pem', ...entries];
    const { stdout } = await laptop.tryRunWith(JSON.stringify(uploaded), ...check);
    assert.deepEqual(JSON.parse(stdout), { files: uploaded, failures: [] });
  }

  before(async () => {
    ({ lab, laptop, machines } = await provisioningLab(4));
    for (const name of ['django', 'nginx-server', 'postgres'] as const)
      await pushDebianImage(lab, name);
    laptop.cwd = join(laptop.home, 'shop');
    cpSync(join(WEEK, 'shop'), laptop.cwd, { recursive: true });
    laptop.env['REGISTRY'] = trustedImage('').slice(0, -1);
    await laptop.run(
      ...'swarmctl cluster create --name prod root@vm1 root@vm2 root@vm3'.split(' '),
    );
  });
  after(() => lab?.down());

  test('three services with one build are built once, and serve', async (t) => {
    const output = await swarmctl(t, 'stack deploy');
    assert.doesNotMatch(output, /Using cache|STEP \d|TaskTemplate/);
    laptop.write('ca.pem', await laptop.run('swarmctl', 'cert', 'root'));
    assert.equal(await home(), 'version 1, first-key');
    assert.match(await swarmctl(t, 'why worker'), /shop_worker is healthy/);
    assert.match(await swarmctl(t, 'volume ls'), /only node vm1.*volume ls --cluster/);
  });

  test('a release and its rollback lose no request', async (t) => {
    await lossless(async () => {
      release(2);
      assert.doesNotMatch(await swarmctl(t, 'stack deploy'), /Data:|TaskTemplate/);
      assert.match(await home(), /^version 2/);
      await swarmctl(t, 'stack rollback');
      assert.match(await home(), /^version 1/);
    });
  });

  test('nor does a release that crashes, or a migration that fails', async (t) => {
    await lossless(async () => {
      release(
        3,
        'return "ok"',
        'import sys\nassert "gunicorn" not in sys.modules, "no payment gateway"',
      );
      assert.match(await swarmctl(t, 'stack deploy', 1), /no payment gateway/);
      const tasks = await query('service ps --no-trunc --format "{{.ID}} {{.Error}}" shop_web');
      [crashedTask = ''] = tasks.find((task) => task.includes('non-zero exit'))?.split(' ') ?? [];

      release(4);
      const migration = 'shop/shop/migrations/0002_price.py';
      laptop.write(
        migration,
        `from django.db import migrations
class Migration(migrations.Migration):
    dependencies = [("shop", "0001_initial")]
    operations = [migrations.RunSQL("ALTER TABLE prices ADD cents integer")]\n`,
      );
      const output = await swarmctl(t, 'stack deploy', 1);
      assert.match(output, /relation "prices" does not exist/);
      assert.doesNotMatch(output, /was rolled back/);
      assert.match(await home(), /^version 1/);
      rmSync(join(laptop.home, migration));
      await swarmctl(t, 'stack deploy');
      assert.match(await home(), /^version 4/);
    });
  });

  test('a canary rejects a release with a broken page, and promotes its fix', async (t) => {
    override({ 'x-canary': { steps: [50], interval: '10s' } });
    release(5, 'return 1 / 0');
    const failures = await visited(async () =>
      assert.match(await swarmctl(t, 'stack deploy', 1), /the new version failed/),
    );
    for (const failure of failures) assert.match(failure, /^\/page .*status 500$/);
    assert.match(await home(), /^version 4/);
    release(6);
    await lossless(() => swarmctl(t, 'stack deploy'));
    assert.match(await home(), /^version 6/);
  });

  test('a secret is rotated, and the service scales with its load', async (t) => {
    laptop.write('shop/secret-key.txt', 'second-key');
    override({ 'x-autoscale': 'min=1,max=3,rps=1' });
    await lossless(async () => {
      assert.doesNotMatch(await swarmctl(t, 'stack deploy'), /TaskTemplate|second-key/);
      assert.equal(await home(), 'version 6, second-key');
      await converges(async () => {
        const states = await tasksOf('shop_web', 'CurrentState');
        assert.equal(states.filter((state) => state.startsWith('Running')).length, 3);
      });
      assert.equal(new Set(await tasksOf('shop_web', 'Node')).size, 1);
      override({ deploy: { replicas: 1 } });
      await swarmctl(t, 'stack deploy');
    });
    await assertAllFiles();
  });

  test('the logs of a task outlive it', async (t) => {
    assert.notEqual(crashedTask, '');
    await swarmctl(t, 'swarm update --task-history-limit 1');
    await swarmctl(t, 'stack restart web');
    await converges(async () => {
      const tasks = await query('service ps --no-trunc -q shop_web');
      assert.equal(tasks.includes(crashedTask), false);
    });
    assert.match(await swarmctl(t, `service logs ${crashedTask}`), /no payment gateway/);
    const errors = await swarmctl(t, 'stack logs --since 1h --grep ^ZeroDivision web');
    for (const line of lines(errors)) assert.match(line, /ZeroDivisionError: division by zero/);
    assert.notEqual(errors, '');
    assert.doesNotMatch(await swarmctl(t, 'stack logs --until 1h web'), /GET/);
  });

  test('a one-off job, the cron job and a forwarded port reach the data', async (t) => {
    const count = new RegExp(`^${uploaded.length} uploads$`, 'm');
    assert.match(await swarmctl(t, 'stack run web python3 -m django report'), count);
    await swarmctl(t, 'job run report');
    assert.match(await swarmctl(t, 'job logs --raw report'), count);
    const forward = start(laptop, ['swarmctl', 'port-forward', 'nginx', '18080:80']);
    t.after(() => forward.child.kill());
    await forward.printed(/18080/);
    const [name] = uploaded;
    assert.equal(await laptop.run('curl', '-fsS', `http://127.0.0.1:18080/media/${name}`), name);
  });

  test('one command admits a colleague who reads logs and changes nothing', async (t) => {
    await swarmctl(t, 'user create dana --role viewer --grant logs -o ../dana.tar');
    const dana = '--config ../dana';
    await swarmctl(t, `${dana} context import shop ../dana.tar`);
    await swarmctl(t, `${dana} context use shop`);
    assert.match(await swarmctl(t, `${dana} stack logs --tail 1 --grep gateway web`), /payment/);
    assert.match(await swarmctl(t, `${dana} stack stop`, 1), /viewer/);
    assert.match(await home(), /^version 6/);
  });

  test('without the first manager, only the commands for that node fail', async (t) => {
    await lab.verb('partition', 'vm1');
    try {
      await converges(async () => assert.match(await swarmctl(t, 'node ls'), /vm1 .*Unreachable/));
      assert.match(await swarmctl(t, 'stack ls'), /shop/);
      assert.match(await swarmctl(t, 'ps', 1), /vm1/);
    } finally {
      await lab.verb('heal', 'vm1');
    }
    await converges(() => laptop.run('swarmctl', 'why'));
  });

  test('a machine is added and rebooted, and the one with the uploads is removed', async (t) => {
    await lossless(async () => {
      await swarmctl(t, 'cluster add --role manager root@vm4');
      await swarmctl(t, 'cluster reboot --yes vm4');
    });
    const [old = ''] = await tasksOf('shop_web', 'Node');
    const [, saved = ''] =
      /are in (\S+)\./.exec(await swarmctl(t, `cluster remove --yes ${old}`)) ?? [];
    const log = gunzipSync(readFileSync(saved)).toString();
    assert.match(log, /no payment gateway/);
    assert.deepEqual(
      uploaded.filter((name) => !log.includes(name)),
      [],
    );
    await swarmctl(t, 'stack logs --tail 1 web');
    entries = machines.map(({ name }) => name).filter((name) => name !== old);
    assert.deepEqual(await query('node ls --format {{.Hostname}}'), entries);
    await assertAllFiles();
    const report = await swarmctl(t, 'stack run web python3 -m django report');
    assert.match(report, new RegExp(`^${uploaded.length} uploads$`, 'm'));
    await swarmctl(t, 'why');
  });

  test('destroy wants the name, and keeps the volumes', async (t) => {
    const [node] = await tasksOf('shop_web', 'Node');
    await swarmctl(t, 'cluster destroy --yes staging', 1);
    assert.match(await home(), /^version 6/);
    assert.match(await swarmctl(t, 'cluster destroy --yes prod'), /shop_uploads/);
    assert.deepEqual(await query('context ls -q'), ['default']);
    await assert.rejects(home());
    const holder = machines.find(({ name }) => name === node);
    const directory = holder?.file('/var/lib/swarm/volumes/shop_uploads/_data') ?? '';
    assert.ok(existsSync(directory), directory);
    assert.deepEqual(readdirSync(directory).sort(), uploaded.toSorted());
  });
});
