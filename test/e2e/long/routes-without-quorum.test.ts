// @covers netdriver/ingress netdriver/proxy worker/agent/routes.ts

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { converges, image, inUrl, Lab, lines, noLab } from '../lab.ts';

const [MANAGER, ENTRY, OTHER] = ['manager', 'worker-1', 'worker-2'];
const SLEEPS = '--autoscale min=0,max=1,idle=5s';
const HASH = '$5$salt$kpa26zwgX83BPSR8d7w93OIXbFt/d3UOTZaAu5vsTM6';

let lab: Lab;

const swarmctl = (line: string, ...rest: string[]) =>
  lab.swarmctl(MANAGER, ...line.split(' '), ...rest);

/** Its tasks run on `OTHER`, and serve the output of `script`. */
function create(name: string, flags: string, script = `echo ${name}`): Promise<string> {
  const line = `service create --name ${name} --network app --stop-grace-period 2s --constraint node.hostname==${OTHER} ${flags}`;
  const command = `mkdir /www; (${script}) > /www/index.html; exec httpd -f -h /www`;
  return swarmctl(line, image('busybox'), 'sh', '-c', command);
}

/** The body, the status and `Retry-After`. The timeout is far below the 120 s of a held request. */
async function get(name: string, path = '/', scheme = 'http'): Promise<string> {
  const target = [
    '--connect-to',
    `::${inUrl(lab.address(ENTRY))}:`,
    `${scheme}://${name}.test${path}`,
  ];
  const flags = ['-sk', '-m30', '-uann:secret', '-w%{http_code} %header{retry-after}'];
  return (await lab.client('curl', ...flags, ...target)).stdout.replace('\n', ' ').trim();
}

async function containers(name: string): Promise<string[]> {
  return lines(await lab.swarmctl(OTHER, 'ps', '-aq', `--filter=name=${name}`));
}

describe('routes without quorum', { skip: noLab }, () => {
  before(async () => {
    lab = await Lab.up();
    await swarmctl('network create -d overlay app');
    await lab.exec(
      MANAGER,
      'sh',
      '-c',
      `echo 'ann:${HASH}' | swarmctl secret create users -; echo token | swarmctl secret create token -`,
    );
    await create(
      'site',
      '--route site.test:80,tls=off --route site.test/admin:80,basic-auth=users --route safe.test:80',
    );
    await Promise.all([
      create(
        'lazy',
        `${SLEEPS} --route lazy.test:80,tls=off --secret token`,
        'echo $(cat /run/secrets/token) $(wget -qO- http://site)',
      ),
      create('wiki', `${SLEEPS} --route wiki.test:80,tls=off --mount src=wiki,dst=/data`),
    ]);
    for (const name of ['lazy', 'wiki'])
      await converges(async () => assert.deepEqual(await containers(name), []));
    await lab.verb('kill', MANAGER);
  });
  after(() => lab?.down());

  test('the last node starts a sleeping service, unless that has data', async () => {
    assert.deepEqual(await Promise.all([get('lazy'), get('wiki')]), [
      'token site 200',
      '503 Service Unavailable 503 10',
    ]);
    assert.deepEqual(await containers('wiki'), []);
  });

  test('it starts the service again after a crash', async () => {
    await lab.swarmctl(OTHER, 'kill', ...(await containers('lazy')));
    await converges(async () => assert.equal(await get('lazy'), 'token site 200'));
  });

  test('a rebooted node serves the routes that need no key', async () => {
    await lab.verb('poweroff', ENTRY);
    await lab.verb('restart', ENTRY);
    await converges(async () => assert.equal(await get('site'), 'site 200'));
    assert.equal(await get('lazy'), 'token site 200');
    assert.match(await get('site', '/admin'), / 503$/);
    assert.equal(await get('safe', '/', 'https'), '000');
    assert.equal(await get('site', '/.well-known/swarm-health'), 'missing-keys 503');
  });

  test('the leader replaces the task without a failed request, and sends the keys', async () => {
    const [reserve = ''] = await containers('lazy');
    await lab.verb('restart', MANAGER);
    const answers = new Set<string>();
    await converges(async () => {
      answers.add(await get('lazy'));
      assert.ok(!(await containers('lazy')).includes(reserve));
    });
    assert.deepEqual([...answers.add(await get('lazy'))], ['token site 200']);
    await converges(async () => assert.equal(await get('safe', '/', 'https'), 'site 200'));
    assert.equal(await get('wiki'), 'wiki 200');
    assert.equal(await get('site', '/.well-known/swarm-health'), 'ok 200');
  });
});
