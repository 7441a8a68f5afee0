// @covers manager/edge/routes manager/admission/routes netdriver/proxy swarmctl/commands/route

import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import type { ApiRoute } from '../../../common/api/routes.ts';
import { issue } from '../../support/route-secrets.ts';
import {
  CLIENT_ADDRESS,
  type CommandResult,
  converges,
  image,
  inUrl,
  Lab,
  lines,
  noLab,
} from '../lab.ts';

const MANAGER = 'manager';
const WORKER = 'worker-1';
const HTTPD = `${image('busybox')} httpd -f -p 8000 -h /etc`;
let lab: Lab;

const swarmctl = (line: string): Promise<string> => lab.swarmctl(MANAGER, ...line.split(' '));
/** Returns the path by which the lab's client finds `/run/NAME` of the manager. */
const fileOf = (name: string): string => lab.file(MANAGER, `run/${name}`);

function shows(line: string, expected: RegExp): Promise<void> {
  return converges(async () => assert.match(await swarmctl(line), expected));
}

/** Requests `url` through one node, trusting only `ca`. */
function answers(node: string, url: string, status = 200, ca = 'root.pem'): Promise<void> {
  const flags = ['--cacert', fileOf(ca), '--connect-to', `::${inUrl(lab.address(node))}:`];
  return converges(async () => {
    const { stdout, stderr } = await lab.client(
      'curl',
      '-gsS',
      '-m',
      '10',
      '-o',
      '/dev/null',
      '-w',
      '%{http_code}',
      ...flags,
      url,
    );
    assert.equal(stdout, `${status}`, stderr);
  });
}

function listensOn(node: string, expected: readonly number[]): Promise<void> {
  return converges(async () => {
    const sockets = await lab.exec(node, 'ss', '-tlnH');
    assert.deepEqual(
      [80, 443, 8080, 8443].filter((port) => sockets.includes(`:${port} `)),
      expected,
    );
  });
}

function metricsOf(node: string): Promise<string> {
  return lab.exec(
    node,
    'curl',
    '-sS',
    '--unix-socket',
    '/run/swarm/swarmd.sock',
    'http://d/metrics',
  );
}

async function userOf(
  role: string,
  stack: string,
): Promise<(line: string) => Promise<CommandResult>> {
  await swarmctl(`user create ${stack}-${role} --role ${role} --stack ${stack} --no-certificate`);
  const token = await swarmctl(`user token create ${stack}-${role}`);
  const remote = `SWARM_USER_TOKEN=${token} swarmctl -H tcp://${inUrl(lab.address(MANAGER))}:2378 --tlscacert /run/ca.pem`;
  return (line) => lab.tryExec(MANAGER, 'env', ...`${remote} ${line}`.split(' '));
}

describe('operating routes', { skip: noLab }, () => {
  before(async () => {
    process.env['SWARMD_FLAGS'] = '--user-api-addr :2378';
    lab = await Lab.up({ workers: 1 });
    await writeFile(fileOf('root.pem'), await swarmctl('cert root'));
    await writeFile(fileOf('ca.pem'), await swarmctl('ca'));
    await swarmctl(
      `service create --init --name shop_web -l com.docker.stack.namespace=shop --route shop.test:8000 --route shop.test/api:8000,strip-prefix ${HTTPD}`,
    );
  });
  after(() => lab?.down());

  test('lists, counters, metrics and the access log show the requests of every node', async () => {
    for (const node of lab.hosts)
      await answers(node, 'https://shop.test/api/hostname?token=canary');
    await answers(WORKER, 'https://shop.test/missing', 404);
    await shows('route ls', /^shop\.test\/api +shop_web +8000 +internal +1 +serving/m);
    await shows('cert ls', /^shop\.test +internal +internal +valid +in \d+ \w+ +in \d+/m);
    await converges(async () => {
      const [{ Nodes = [] }]: [ApiRoute] = JSON.parse(
        await swarmctl('route inspect https://Shop.TEST./api/x'),
      );
      assert.deepEqual(
        Nodes.map((one) => [one.NodeName, one.Error, one.Backends, one.Responses['2xx']]),
        lab.hosts.map((node) => [node, '', 1, 1]),
      );
    });
    await converges(async () => {
      const served = lines(await swarmctl('route logs shop.test/api')).filter((line) =>
        line.includes(' 200 '),
      );
      assert.deepEqual(
        served.map((line) => line.split(' ').slice(1, 5)),
        lab.hosts.map((node) => [node, CLIENT_ADDRESS, 'GET', 'shop.test/api/hostname']),
      );
    });
    await shows(
      'route logs -n 1',
      /^\S+ worker-1 \S+ GET shop\.test\/missing 404 \d+B \d+ms \w{12}$/,
    );
    await converges(async () => {
      const metrics = await metricsOf(WORKER);
      assert.match(metrics, /^swarm_proxy_up 1$/m);
      assert.match(
        metrics,
        /^swarm_route_responses_total{route="shop.test",service="shop_web",code="4xx"} 1$/m,
      );
    });
    assert.match(
      await metricsOf(MANAGER),
      /^swarm_certificate_expiry_timestamp_seconds{host="shop.test",tls="internal"} \d+/m,
    );
  });

  test('a followed log has the backlog, and then new requests', async () => {
    const log = lab.talk(
      MANAGER,
      'sh',
      '-c',
      'swarmctl route logs -f shop.test & read -r _; kill $!',
    );
    try {
      await log.says(/shop\.test\/missing/);
      await answers(WORKER, 'https://shop.test/later', 404);
      await log.says(/worker-1 .*shop\.test\/later/);
    } finally {
      log.end();
      await log.ended();
    }
  });

  test("a stack's users read its log and renew its certificate; only admins change settings", async () => {
    const [own, other] = [await userOf('deployer', 'shop'), await userOf('deployer', 'blog')];
    await converges(async () => assert.match((await own('route logs')).stdout, /missing/));
    assert.match((await own('cert renew https://SHOP.test/')).stdout, /^shop\.test: renewed/);
    assert.match((await other('route ls -q')).stdout, /^shop\.test$/m);
    assert.equal((await other('route logs')).stdout, '');
    for (const line of [
      'route logs shop.test',
      'cert renew shop.test',
      'route config --http-port 81',
    ])
      assert.match((await other(line)).stderr, /permission denied/, line);
    await shows('audit', /shop-deployer.*certificate\.renew +shop\.test/);
    await shows(
      'events --since 1h --until 0s --filter type=certificate',
      /issue shop\.test.*\n.*issue shop\.test/,
    );
  });

  test('a certificate from a secret is rotated with it', async () => {
    for (const name of ['first', 'second']) {
      const { cert, key } = await issue('*.own.test');
      await writeFile(fileOf(`${name}.pem`), key + cert);
    }
    await swarmctl('secret create own-tls /run/first.pem');
    await swarmctl(
      `service create -d --init --name own --route www.own.test:8000,cert=own-tls ${HTTPD}`,
    );
    await answers(WORKER, 'https://www.own.test/hostname', 200, 'first.pem');
    await assert.rejects(swarmctl('cert renew www.own.test'), /comes from secret own-tls/);
    await swarmctl('secret rotate own-tls /run/second.pem');
    for (const node of lab.hosts)
      await answers(node, 'https://www.own.test/hostname', 200, 'second.pem');
    await shows('cert ls -f tls=secret', /www\.own\.test +secret +own-tls\.v2 +valid/);
    await shows('route inspect -f {{.State}}{{.Message}} www.own.test', /^serving$/);
  });

  test('constraints select the entry nodes', async () => {
    const constrain = 'route config --constraint-add node.labels.entry==yes';
    await assert.rejects(swarmctl(constrain), /no node satisfies/);
    await swarmctl(`node update --label-add entry=yes ${WORKER}`);
    await swarmctl(constrain);
    await listensOn(MANAGER, []);
    await answers(WORKER, 'https://shop.test/hostname');
    await swarmctl(`node update --label-add entry=yes ${MANAGER}`);
    await answers(MANAGER, 'https://shop.test/hostname');
  });

  test('changed ports take effect, on a node whose port is held as soon as it is free', async () => {
    await assert.rejects(swarmctl('route config --https-port 2377'), /2377\/tcp is used by/);
    const release = await lab.occupy(WORKER, 8443);
    await swarmctl('route config -d --http-port 8080 --https-port 8443');
    await answers(MANAGER, 'https://shop.test:8443/hostname');
    await shows('route ls', /failing +entry node worker-1.*8443/);
    await release();
    await answers(WORKER, 'https://shop.test:8443/hostname');
    await shows(
      'route inspect -f {{.State}},{{.URL}} shop.test',
      /^serving,https:\/\/shop\.test:8443\/$/,
    );
    for (const node of lab.hosts) await listensOn(node, [8080, 8443]);
  });

  test('listeners and samples go with the last route', async () => {
    await swarmctl('service rm shop_web own');
    for (const node of lab.hosts) {
      await listensOn(node, []);
      await converges(async () =>
        assert.doesNotMatch(await metricsOf(node), /^swarm_(proxy|route|certificate)_/m),
      );
    }
    for (const line of ['route ls -q', 'cert ls -q', 'route logs']) await shows(line, /^$/);
  });

  test("the docker CLI's update flags keep a routed service start-first", async () => {
    await swarmctl(
      `service create -d --init --name order --route order.test:8000,tls=off ${HTTPD}`,
    );
    const after = async (flags: string) => {
      await converges(async () => {
        const args = `service update -d ${flags} order`.split(' ');
        assert.equal((await lab.docker(MANAGER, args)).code, 0);
      });
      const [{ Spec }] = JSON.parse(await swarmctl('service inspect order'));
      return Spec.UpdateConfig.Order;
    };
    assert.equal(await after('--update-delay 1s'), 'start-first');
    assert.equal(await after('--update-order stop-first'), 'stop-first');
  });
});
