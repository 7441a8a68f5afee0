// @covers manager/workloads/samples worker/agent/samples swarmctl/monitor/usage

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { converges, image, inUrl, Lab, lines, noLab } from '../lab.ts';

const MANAGER = 'manager';
const WORKER = 'worker-1';
const SLEEPY = '--autoscale min=0,max=1,rps=100,idle=10s,down-delay=5s';
/** Keeps connections open for good, and listens on UDP too. */
const SERVER = `
  const options = { headersTimeout: 0, requestTimeout: 0, keepAliveTimeout: 0 };
  require('http').createServer(options, (_, response) => response.end(process.env.VERSION + '\\n')).listen(80);
  require('dgram').createSocket('udp4').bind(53);
  if (process.env.PEER) setInterval(() => require('http').get(process.env.PEER, (r) => r.resume()).on('error', () => {}), 500);
  process.on('SIGTERM', () => process.exit());`;
/** The lab has no image with Node.js. */
const MOUNTS = [
  ...['/lib', '/lib64', '/usr/share'].filter(existsSync).map((path) => [path, path]),
  [process.execPath, '/node'],
].map(([source, target]) => `--mount=type=bind,src=${source},dst=${target},readonly`);

let lab: Lab;

const swarmctl = (line: string, ...rest: string[]) =>
  lab.swarmctl(MANAGER, ...line.split(' ').filter(Boolean), ...rest);
const replicas = async (name: string) =>
  Number(await swarmctl(`service inspect -f {{.Spec.Mode.Replicated.Replicas}} ${name}`));
const scalesTo = (name: string, count: number) =>
  converges(async () => assert.equal(await replicas(name), count, name));
const containers = async (name: string) =>
  lines(await lab.swarmctl(WORKER, 'ps', '-q', `--filter=name=${name}.`));
const inClient = (script: string) => swarmctl('exec client sh -c', script);

async function routed(name: string, ...flags: string[]): Promise<string> {
  const target = ['--connect-to', `::${inUrl(lab.address(MANAGER))}:`, `https://${name}.test/`];
  return (await lab.client('curl', '-sk', '-m30', ...flags, ...target)).stdout.trim();
}

async function create(name: string, flags: string, ...rest: string[]): Promise<void> {
  const common = `--constraint node.hostname==${WORKER} --network back -e VERSION=1 --route ${name}.test:80`;
  await swarmctl(
    `service create -d --name ${name} ${common} ${flags}`,
    ...rest,
    ...MOUNTS,
    image('busybox'),
    '/node',
    '-e',
    SERVER,
  );
  await converges(async () => assert.equal(await routed(name), '1'));
}

describe('samples and canary marks of real tasks', { skip: noLab }, () => {
  before(async () => {
    lab = await Lab.up({ workers: 1 });
    await swarmctl('network create -d overlay --attachable --ipv6 back');
    await swarmctl(
      'run -d --name client --network back',
      ...MOUNTS,
      image('busybox'),
      'sleep',
      '1d',
    );
  });
  after(() => lab?.down());

  test('direct traffic keeps a service awake; health checks, the proxy and egress do not', async () => {
    const [mesh, host] = [lab.address(MANAGER), lab.address(WORKER)];
    const open = (name: string, port: number, family = 0) =>
      `net.connect({ host: '${name}', port: ${port}, family: ${family} }).on('error', () => {})`;
    const repeat = (call: string) => `setInterval(() => ${call}, 3000)`;
    const cases = {
      'vip-short': ['', repeat(`${open('vip-short', 80, 4)}.end()`)],
      'vip-silent': ['', open('vip-silent', 80, 6)],
      'vip-udp': ['', repeat(`dgram.createSocket('udp4').send('x', 53, 'vip-udp', () => {})`)],
      dnsrr: ['--endpoint-mode dnsrr', repeat(`${open('dnsrr', 80, 6)}.end()`)],
      'mesh-silent': ['-p 8080:80', open(mesh, 8080)],
      'mesh-short': ['-p 8081:80', repeat(`${open(mesh, 8081)}.end()`)],
      'host-port': ['-p mode=host,published=8082,target=80', open(host, 8082)],
    } as const;
    const names = Object.keys(cases);
    await Promise.all(Object.entries(cases).map(([name, [flags]]) => create(name, flags)));
    await create('peer', '');
    await create(
      'quiet',
      '-e PEER=http://peer --health-interval 2s --health-cmd',
      'wget -qO- 127.0.0.1 && wget -qO- $(hostname)',
    );
    await swarmctl(
      'exec -d client /node -e',
      Object.values(cases)
        .map(([, call]) => call)
        .join(';'),
    );
    const running = () => Promise.all(names.map(containers));
    const original = await running();
    for (const name of [...names, 'quiet']) await swarmctl(`service update -d ${SLEEPY} ${name}`);

    // It became idle last, so the others would be asleep before it.
    assert.equal(await routed('quiet'), '1');
    await scalesTo('quiet', 0);
    await lab.verb('restart', WORKER);
    await converges(async () => assert.equal(await routed('quiet'), '1'));
    await scalesTo('quiet', 0);
    assert.deepEqual(await running(), original);

    const [id = ''] = await containers('dnsrr');
    const rules = () => lab.inNamespace(WORKER, id, 'nft', 'list', 'ruleset');
    assert.match(await rules(), /direct_traffic/);
    await swarmctl('service update -d --autoscale none dnsrr');
    await converges(async () => assert.doesNotMatch(await rules(), /direct_traffic/));

    await inClient('kill $(pidof node)');
    for (const name of names.filter((one) => one !== 'dnsrr')) await scalesTo(name, 0);
    await swarmctl('service rm peer quiet', ...names);
  });

  test('a policy that is added to a running service samples the CPU of its task', async () => {
    await swarmctl(
      `service create -d --name busy --limit-cpu 0.05 --stop-signal KILL --constraint node.hostname==${WORKER}`,
      image('busybox'),
      'sh',
      '-c',
      'while :; do :; done',
    );
    const first = await converges(async () => (await containers('busy'))[0] ?? assert.fail());
    await swarmctl('service update -d --autoscale min=1,max=2,cpu=30 busy');
    await scalesTo('busy', 2);
    assert.ok((await containers('busy')).includes(first));
    await swarmctl('service rm busy');
  });

  test('a canary task has only routed requests until its promotion, also across restarts', async () => {
    await swarmctl('network create --scope swarm -d bridge local');
    await create(
      'shop',
      '-p 8090:80 --network name=local,alias=neighbour --canary steps=0,interval=5s,manual',
    );
    const [stable = ''] = await containers('shop');
    const direct = async () => {
      const urls = `shop tasks.shop 1.shop ${inUrl(lab.address(MANAGER))}:8090`;
      const script = `for url in ${urls}; do for i in 1 2 3 4 5 6; do timeout 10 wget -qO- http://$url/ || echo $url; done; done`;
      return [...new Set(lines(await inClient(script)))];
    };
    const onBridge = (id: string) =>
      lab.swarmctl(
        WORKER,
        'exec',
        id,
        '/node',
        '-e',
        `dns.resolve4('neighbour', (_, all) => console.log(all?.length))`,
      );
    const isIsolated = async () => {
      await converges(async () =>
        assert.equal(await routed('shop', '-HX-Swarm-Canary: always'), '2'),
      );
      assert.deepEqual(
        [await routed('shop'), await direct(), await onBridge(stable)],
        ['1', ['1'], '1'],
      );
    };
    await swarmctl('service update -d --env-add VERSION=2 shop');
    await isIsolated();
    const canary = (await containers('shop')).find((id) => id !== stable) ?? assert.fail();
    await lab.verb('restart', WORKER);
    await isIsolated();

    await converges(() => swarmctl('service promote -d shop'));
    await converges(async () => assert.deepEqual(await containers('shop'), [canary]));
    assert.deepEqual([await direct(), await onBridge(canary)], [['2'], '1']);
    await lab.verb('restart', WORKER);
    assert.deepEqual([await routed('shop'), await direct()], ['2', ['2']]);
  });
});
