// @covers manager/edge/routes manager/edge/certificates netdriver/proxy
// @needs traefik

// Runs the commands of the guide against real Traefik, whose certificates come from Pebble.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { after, before, describe, type TestContext, test } from 'node:test';
import { PINNED, programPath } from '../../support/tools.ts';
import { converges, image, inUrl, Lab, noLab } from '../lab.ts';
import { type Pebble, startPebble } from '../pebble.ts';
import { COMMAND, installApplication, mountFlags } from '../route-changes/application.ts';
import { describeOutcome, isOk, VerifyingClient } from '../route-changes/client.ts';
import type { Probe } from '../route-changes/client-main.ts';

const [, GUIDE = ''] = readFileSync('docs/guides/migrating.md', 'utf8').split('## Replace Traefik');
const [ASIDE, COPY, ADD, SWITCH, BACK, DRAIN, LIST_CLIENTS, REMOVE, ORDER] = Array.from(
  GUIDE.matchAll(/```sh\n(.*?)```/gs),
  ([, script]) => script,
);

let lab: Lab;
let pebble: Pebble;
let directory: string;
let mounts: string[];

const swarmctl = (line: string, ...rest: string[]): Promise<string> =>
  lab.swarmctl(lab.manager, ...line.split(' '), ...rest);

async function traefik() {
  const hmacKey = await readFile(lab.file(lab.manager, pebble.hmacKeyFile), 'utf8');
  const acme = [
    ...[`caserver=${pebble.directory}`, 'cacertificates=/ca.pem', 'profile=long'],
    ...['eab.kid=lab', `eab.hmacencoded=${hmacKey.trim()}`, 'email=ops@example.com'],
    ...['storage=/letsencrypt/acme.json', 'httpchallenge.entrypoint=web', 'keytype=EC256'],
  ];
  return {
    command: [
      ...['/traefik', '--global.checknewversion=false', '--global.sendanonymoususage=false'],
      ...['--entrypoints.web.address=:80', '--entrypoints.websecure.address=:443'],
      '--entrypoints.web.http.redirections.entrypoint.to=websecure',
      ...['--providers.swarm.exposedbydefault=false', '--providers.swarm.refreshseconds=1'],
      ...acme.map((option) => `--certificatesresolvers.ca.acme.${option}`),
    ],
    volumes: [
      ...mounts,
      `${programPath('traefik', PINNED)}:/traefik:ro`,
      `${pebble.caFile}:/ca.pem:ro`,
    ],
  };
}

async function deployInStack(): Promise<void> {
  const { command, volumes } = await traefik();
  const service = {
    ...{ image: image('alpine'), hostname: 'traefik', command, networks: ['front'] },
    ...{ ports: ['80:80', '443:443'], volumes: [...volumes, 'acme:/letsencrypt'] },
    'x-swarm': { api_socket: 'viewer' },
    deploy: { placement: { constraints: ['node.role==manager'] } },
  };
  const rest = { networks: { front: { external: true } }, volumes: { acme: {} } };
  await writeFile(
    `${directory}/edge.yaml`,
    JSON.stringify({ services: { traefik: service }, ...rest }),
  );
  await swarmctl(`stack deploy -c ${directory}/edge.yaml edge`);
}

async function createInHostMode(): Promise<void> {
  const { command, volumes } = await traefik();
  await swarmctl(
    'service create --name traefik --hostname traefik --network front --api-socket viewer',
    ...['--constraint=node.role==manager', '--mount=src=acme,dst=/letsencrypt'],
    ...[80, 443].map((port) => `--publish=published=${port},target=${port},mode=host`),
    ...[...mountFlags(volumes), image('alpine'), ...command],
  );
}

interface Setup {
  readonly host: string;
  /** The nodes on which Traefik answers. */
  readonly nodes: readonly string[];
  readonly service: string;
  readonly removal: string;
  start(): Promise<void>;
}

async function cutOver(t: TestContext, { host, nodes, service, removal, start }: Setup) {
  const follow = (block = 'false') => {
    const script = block.replaceAll('shop.example.com', host).replace('stack rm edge', removal);
    const environment = 'export CURL_CA_BUNDLE=/run/pebble/root.pem no_proxy=*';
    return lab.exec(lab.manager, 'bash', '-eo', 'pipefail', '-c', `${environment}\n${script}`);
  };
  const labels = [
    ...['enable=true', 'swarm.lbswarm=true', 'http.services.shop.loadbalancer.server.port=8000'],
    ...[`http.routers.shop.rule=Host(\`${host}\`)`, 'http.routers.shop.tls.certresolver=ca'],
  ];
  await pebble.setAddress(host, lab.address(lab.manager));
  await start();
  await swarmctl(
    'service create --name shop --network front --update-order start-first --update-monitor 1s',
    ...[
      '--env=GRACEFUL=1',
      '--health-cmd=wget -qO- http://127.0.0.1:8000/',
      '--health-interval=1s',
      '--health-start-period=1m',
    ],
    ...[...labels.map((label) => `--label=traefik.${label}`), ...mountFlags(mounts)],
    ...[image('busybox'), ...COMMAND],
  );
  const probes: Probe[] = [
    ...(['new', 'kept', 'h2'] as const).map((connection) => ({
      name: connection,
      connection,
      url: `https://${host}/`,
      pauseMs: 10,
    })),
    { name: 'redirected', connection: 'new', url: `http://${host}/`, pauseMs: 30 },
  ];
  const client = new VerifyingClient(
    lab,
    pebble.rootFile,
    nodes.map((node) => lab.address(node)),
  );
  t.after(async () => {
    await client.stop();
    for (const line of [removal, 'service rm shop', 'secret rm shop-bridge'])
      await lab.trySwarmctl(lab.manager, ...line.split(' '));
  });
  await converges(async () => {
    const report = await client.report(probes);
    assert.ok(report.length > 0 && report.every(isOk), report.map(describeOutcome).join('\n'));
  });

  let requests = 0;
  const faults: string[] = [];
  /** Notes the failed requests. Resolves with the proxies that each probe reaches now. */
  const proxies = async (): Promise<Record<string, string>> => {
    const [past, now] = [await client.report(probes), await client.report(probes)];
    const failures = [...past, ...now].filter((outcome) => !isOk(outcome)).map(describeOutcome);
    faults.push(...failures);
    for (const { count } of [...past, ...now]) requests += count;
    const reached = (name: string) =>
      new Set(now.filter(({ probe }) => probe === name).map(({ result }) => result.split(' ')[1]));
    return Object.fromEntries(probes.map(({ name }) => [name, [...reached(name)].join()]));
  };
  const reaches = async (step: string, fresh: string, kept: string) => {
    const expected = { new: fresh, redirected: fresh, kept, h2: kept };
    assert.deepEqual({ step, faults, ...(await proxies()) }, { step, faults: [], ...expected });
  };

  for (const block of [ASIDE, COPY, ADD]) await follow(block);
  await reaches('before the switch', 'traefik', 'traefik');
  const plain = await lab.trySwarmctl(lab.manager, 'route', 'config', '--https-port', '443');
  assert.match(plain.stderr, /is published by service.*--override-published-ports/s);
  await follow(SWITCH);
  await reaches('after the switch', 'routes', 'traefik');
  await lab.verb('restart', lab.manager);
  await converges(async () => assert.match(await swarmctl('route ls'), /serving/));
  await reaches('after a daemon restart', 'routes', 'traefik');
  await follow(BACK);
  await reaches('after the way back', 'traefik', 'traefik');
  await follow(SWITCH);
  assert.notEqual(await follow(LIST_CLIENTS), '');
  await follow(DRAIN);
  await converges(async () => assert.equal(await follow(LIST_CLIENTS), ''));
  await reaches('after the drain', 'routes', 'routes');

  // A proxy can also start behind the override, as on the way back after its removal.
  await swarmctl(`service update --force --update-monitor 5s ${service}`);
  await follow(BACK);
  await converges(async () => assert.equal((await proxies())['kept'], 'traefik'));
  await follow(SWITCH);
  await converges(async () => assert.equal(await follow(LIST_CLIENTS), ''));

  await follow(REMOVE);
  await reaches('after the removal', 'routes', 'routes');
  const serial = async () => {
    const target = ['--connect-to', `::${inUrl(lab.address(lab.manager))}:`, `https://${host}/`];
    const { stdout } = await lab.client('curl', '-sk', '-w%{certs}', ...target);
    return /Serial Number:(.*)/.exec(stdout)?.[1] ?? assert.fail(stdout);
  };
  const bridge = await serial();
  await follow(ORDER);
  await converges(async () => assert.notEqual(await serial(), bridge));
  await swarmctl('secret rm shop-bridge');
  await reaches('with its own certificate', 'routes', 'routes');
  t.diagnostic(`${requests} requests`);
}

describe('routes replace Traefik without a failed request', { skip: noLab }, () => {
  before(async () => {
    directory = await mkdtemp('/var/tmp/routes-cutover-');
    mounts = await installApplication(directory);
    lab = await Lab.up({ workers: 1 });
    pebble = await startPebble(lab);
    await swarmctl(
      `route config --acme-directory ${pebble.directory} --acme-ca ${pebble.caFile}`,
      ...['--acme-profile=long', '--acme-eab-key-id=lab'],
      `--acme-eab-hmac-key-file=${pebble.hmacKeyFile}`,
    );
    await swarmctl('network create -d overlay front');
  });
  after(async () => {
    await pebble?.stop();
    await lab?.down();
    await rm(directory, { recursive: true });
  });

  test('in a stack, in ingress mode', (t) =>
    cutOver(t, {
      host: 'shop.example.com',
      nodes: lab.hosts,
      service: 'edge_traefik',
      removal: 'stack rm edge',
      start: deployInStack,
    }));

  test('alone, in host mode', (t) =>
    cutOver(t, {
      host: 'blog.example.com',
      nodes: [lab.manager],
      service: 'traefik',
      removal: 'service rm traefik',
      start: createInHostMode,
    }));
});
