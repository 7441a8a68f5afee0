// @covers dashboard swarmd/dashboard swarmd/api/events swarmctl/monitor/dashboard
// @covers swarmctl/commands/dashboard.ts

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, type TestContext, test } from 'node:test';
import type { Browser } from 'puppeteer-core';
import type { Role } from '../../../common/api/access/roles.ts';
import { DASHBOARD_PATHS, SOCKET_PROTOCOL } from '../../../common/api/dashboard.ts';
import type { ServiceObject } from '../../../common/api/docker/objects.ts';
import { launch, Tab } from '../dashboard/browser.ts';
import { deployPortal, PORTAL, PORTAL_ROUTE, PORTAL_VALUE } from '../dashboard/portal.ts';
import { Tunnel } from '../dashboard/tunnel.ts';
import { converges, image, Lab, noLab } from '../lab.ts';

const skip = noLab;
const SECTIONS = [
  'Overview',
  'Nodes',
  'Stacks',
  'Services',
  'Jobs',
  'Routes',
  'Networks',
  'Volumes',
  'Backups',
  'Images',
  'Secrets',
];
const CANARY = '<b id=canary>bold</b>';
const SERVE = 'i=0; while :; do i=$((i+1)); echo "GET /orders/$i 200"; sleep 1; done';
const CRASH = 'echo "api 2.0 starting"; echo "fatal: DATABASE_URL is not set"; exit 3';
const SESSION_KEY = `localStorage.getItem('swarm-session')`;

let lab: Lab;
let browser: Browser;
let tunnel: Tunnel;
let tab: Tab;
/** Collected from every page that the tests visit, and asserted by the last one. */
const faults: string[] = [];

before(async () => {
  if (skip) return;
  lab = await Lab.up({ managers: 1, workers: 2 });
  browser = await launch();
  tunnel = await Tunnel.open(lab, 'admin');
});
after(async () => {
  tunnel?.close();
  await browser?.close();
  await lab?.down();
});

const swarmctl = (line: string, ...rest: string[]) =>
  lab.swarmctl(lab.manager, ...line.split(' '), ...rest);
const inspect = async (name: string) => void faults.push(...(await tab.inspect(name)));

async function inspectService(name: string): Promise<ServiceObject> {
  return JSON.parse(await swarmctl(`service inspect ${name}`))[0];
}

async function deployShop(webReplicas: number): Promise<void> {
  const shell = (script: string) => ({
    image: image('busybox'),
    init: true,
    command: ['sh', '-c', script.replaceAll('$', '$$$$')],
  });
  const onManager = { placement: { constraints: ['node.role==manager'] } };
  const services = {
    web: { image: image('whoami'), ports: ['8080:80'], deploy: { replicas: webReplicas } },
    api: {
      ...shell(SERVE),
      deploy: {
        replicas: 2,
        update_config: { monitor: '1s', parallelism: 0, failure_action: 'continue' },
        restart_policy: { delay: '2s' },
      },
    },
    db: {
      ...shell('exec sleep 1d'),
      environment: { PASSWORD: 'canary' },
      volumes: ['data:/data'],
      deploy: onManager,
    },
  };
  const file = JSON.stringify({ services, volumes: { data: {} } });
  const deploy = ['swarmctl', 'stack', 'deploy', '-d', '-f', '-', 'shop'];
  const { code, stderr } = await lab.tryExecWith(file, lab.manager, ...deploy);
  assert.equal(code, 0, stderr);
}

async function logInAs(t: TestContext, role: Role): Promise<Tab> {
  const own = await Tunnel.open(lab, role);
  t.after(() => own.close());
  const opened = await Tab.open(browser, own.link.href);
  t.after(async () => {
    faults.push(...opened.violations);
    await opened.page.close();
  });
  return opened;
}

async function inspectSections(state: string): Promise<void> {
  for (const section of [...SECTIONS, 'Users', 'Audit']) {
    await tab.go(section);
    await inspect(`${state}-${section.toLowerCase()}`);
  }
}

test('a one-time link logs in', { skip }, async () => {
  tab = await Tab.open(browser, tunnel.link.href);
  await tab.shows('main', 'No problems', 'Nothing is deployed yet', 'worker-2');
  await inspectSections('empty');
  for (const [section, command] of [
    ['Backups', 'swarmctl backup target add'],
    ['Secrets', 'swarmctl secret create'],
    ['Users', 'swarmctl user create'],
  ] as const) {
    await tab.go(section);
    await tab.shows('.empty', command);
  }

  const late = await Tab.open(browser, tunnel.link.href);
  await late.shows('h1', 'Log in');
  await late.shows('.error', /link/);
  faults.push(...(await late.inspect('login')), ...late.violations);
  await late.page.close();
});

test('a stack appears with its revisions, and rolls back', { skip }, async () => {
  await tab.go('Stacks');
  await deployShop(2);
  await tab.shows('tbody', /shop\s+healthy\s+5\/5/);
  await deployShop(3);
  await tab.go('Stacks', 'shop');
  await tab.shows('.revision', /Revision 2\s*deployed/, 'deploy.replicas: 2 → 3');
  await inspect('healthy-stack');

  await tab.begin('Roll back', '.page-header');
  await tab.shows('dialog', 'deploy.replicas: 3 → 2');
  await tab.confirm('Roll back');
  await tab.shows('.revision', /Revision 3\s*deployed\s*restores revision 1/);
  await tab.shows('tbody', /shop_web\s+healthy\s+2\/2/);
});

test('routes show their state, certificates, entry nodes and traffic', { skip }, async () => {
  await tab.go('Routes');
  await tab.shows('main', 'No routes', '--route-add');
  const plain = 'status.customer-portal.localhost/api/v2';
  await swarmctl(
    `service update -d --route-add shop.localhost:80 --route-add ${plain}:81,tls=off shop_web`,
  );
  const routes = '[aria-label="Table of routes"]';
  await tab.shows(routes, /shop\.localhost\s+serving/, /not listening on 81\/tcp.*failing/s);
  await tab.shows('[aria-label="Table of certificates"]', /shop\.localhost\s+valid\s+internal/);
  await inspect('broken-route-list');
  await tab.go('Routes', plain);
  await tab.shows('.finding', `set port=80 for ${plain} under services.web.x-routes`);
  await tab.shows('.facts', /Listeners\s+ok/, /Tasks\s+error/);
  await inspect('broken-route');

  await swarmctl(`service update --route-add ${plain}:80,tls=off,strip-prefix shop_web`);
  await lab.exec(lab.manager, 'curl', '-fsS', '--noproxy', '*', `http://${plain}`);
  await tab.shows('[aria-label="Table of entry nodes"]', /manager\s+serving\s+1\s/, 'worker-2');
  await tab.go('Services', 'shop_web');
  await tab.shows('.page-header', 'healthy');
  await tab.shows(routes, /v2\s+serving\s+shop_web:80\s+2\s+off\s+1\s/);
  await inspect('healthy-routed-service');
});

test('a job runs now', { skip }, async () => {
  await swarmctl(
    'service create -d --name backup --mode cron --schedule @yearly',
    image('busybox'),
    'true',
  );
  await tab.go('Jobs', 'backup');
  await tab.begin('Run now');
  await tab.confirm('Run now');
  await tab.shows('tbody', /succeeded.*manual/s);
  await inspect('healthy-job');
  await inspectSections('healthy');
  await tab.go('Nodes', 'manager');
  await tab.shows('main', 'shop_db.1', /\d CPU\s+Last/);
  await inspect('healthy-node');
});

test('doctor and trace are drawn on the network', { skip }, async () => {
  const drawn = async (pattern: RegExp) =>
    assert.match(await tab.evaluate(`document.querySelector('.diagram').textContent`), pattern);
  await tab.go('Networks', 'ingress');
  await tab.press('Run doctor');
  await tab.shows('main', 'The doctor found no problems');
  await drawn(/8080→80\/tcp.*VIP 10\..*paths ok.*\d ms/s);
  await inspect('healthy-network');

  await tab.go('Networks', 'shop_default');
  await tab.type('[name=from]', 'shop_db.1');
  await tab.type('[name=to]', 'shop_web:81\n');
  await tab.shows('main', 'not listening on 81/tcp');
  await drawn(/shop_web\.\d failed/);
  await inspect('broken-network-trace');
});

test('the overview explains a crash loop, and rolls it back', { skip }, async () => {
  await tab.go('Overview');
  await swarmctl('service update -d shop_api --args', `sh -c '${CRASH}'`);
  await tab.shows('.finding', 'shop_api', 'crash loop', 'exited with code 3');
  await tab.shows('.finding pre', 'fatal: DATABASE_URL is not set');
  await tab.shows('[aria-label="Table of stacks"]', /shop\s+failing/);
  await inspect('broken-crash-loop');
  await tab.go('Stacks');
  await tab.shows('tbody .tone-bad', 'failing');
  await tab.go('Stacks', 'shop');
  await tab.shows('.page-header .tone-bad', 'failing');
  assert.deepEqual(await tab.texts('.revision .badge.tone-ok'), []);
  await inspect('broken-stack');
  await tab.go('Services', 'shop_api');
  await tab.shows('.facts .tone-bad', 'shop');
  await inspect('broken-service');

  await tab.go('Overview');
  await tab.begin('Roll back', '.finding');
  await tab.shows('dialog', /command: .*DATABASE_URL.* → .*orders/);
  await inspect('broken-rollback');
  await tab.confirm('Roll back');
  await converges(async () => {
    assert.equal((await inspectService('shop_api')).UpdateStatus?.State, 'rollback_completed');
  });
  await tab.shows('.tiles', /Tasks running\s+5 \/ 5/);
});

test('logs follow all replicas, and a terminal opens in a task', { skip }, async () => {
  await tab.go('Services', 'shop_api');
  await tab.shows('main', /\d MiB\s+Last|\d KiB\s+Last/);
  await inspect('healthy-service');
  await tab.press('Logs');
  await tab.shows('[role=log]', /shop_api\.1\.\w+\s+GET/, /shop_api\.2\.\w+\s+GET/);
  const { length } = await tab.texts('.log-line');
  await converges(async () =>
    assert.ok((await tab.texts('.log-line')).length > length, 'no new line'),
  );
  await inspect('healthy-logs');

  await tab.press('Terminal');
  await tab.press('Open terminal');
  await tab.shows('main', 'Connected');
  await tab.type('.exec-screen textarea', 'echo $((6 * 7))nd\n');
  await tab.shows('.exec-screen', '42nd');
  await inspect('healthy-terminal');
});

test('scale and drain take effect; a refusal shows in the dialog', { skip }, async () => {
  await tab.go('Services', 'shop_web');
  await tab.begin('Scale');
  await tab.type('[name=replicas]', '99999999999\n');
  await tab.shows('dialog .error', /replicas/i);
  await tab.type('[name=replicas]', '4');
  await tab.confirm('Scale');
  await tab.shows('.facts', '4/4');

  await tab.go('Nodes', 'worker-1');
  await tab.begin('Drain');
  await tab.shows('dialog', /shop_\w+\.\d to /);
  await inspect('healthy-drain');
  await tab.confirm('Drain');
  await tab.shows('.page-header', 'drained');
  await tab.begin('Activate');
  await tab.confirm('Activate');
  await tab.shows('.page-header', 'ready');
});

test('an operator restarts a service, which keeps the values that it cannot read', {
  skip,
}, async (t) => {
  const operator = await logInAs(t, 'operator');
  await operator.go('Services', 'shop_db');
  assert.deepEqual(await operator.texts('.tabs a'), ['Summary', 'Logs']);
  await operator.begin('Restart');
  await operator.confirm('Restart');
  await operator.shows('tbody', /running.*shutdown/s);
  const { Spec } = await inspectService('shop_db');
  assert.deepEqual(Spec.TaskTemplate.ContainerSpec?.Env, ['PASSWORD=canary']);
});

test('markup stays text', { skip }, async () => {
  const showsCanary = async (selector: string) => {
    await tab.shows(selector, CANARY);
    assert.deepEqual(await tab.texts('#canary'), []);
  };
  const create = 'service create -d --restart-delay 1h --constraint node.role==manager';
  await swarmctl(`${create} --name mailer --label`, `note=${CANARY}`, image('busybox'), CANARY);
  await swarmctl(
    `${create} --name importer`,
    image('busybox'),
    'sh',
    '-c',
    `echo '${CANARY}'; exit 1`,
  );
  await swarmctl('node update manager --label-add', `note=${CANARY}`);
  await lab.trySwarmctl(lab.manager, 'service', 'rm', CANARY);

  await tab.go('Overview');
  await showsCanary('.finding pre');
  await tab.go('Services', 'mailer');
  await showsCanary('tbody');
  await tab.shows('.facts', `note=${CANARY}`);
  await tab.go('Services', 'importer');
  await tab.press('Logs');
  await showsCanary('[role=log]');
  await tab.go('Nodes', 'manager');
  await showsCanary('.facts');
  await tab.go('Audit');
  await showsCanary('tbody');
});

test('a viewer is offered no action, and the API refuses them', { skip }, async (t) => {
  const viewer = await logInAs(t, 'viewer');
  await viewer.shows('.finding', 'importer');
  assert.doesNotMatch((await viewer.texts('.sidebar nav')).join(), /Audit|Users/);
  const pages = [
    ['Overview'],
    ['Services', 'shop_api'],
    ['Jobs'],
    ['Jobs', 'backup'],
    ['Nodes', 'worker-1'],
    ['Stacks', 'shop'],
    ['Routes', 'shop.localhost'],
  ] as const;
  for (const [section, name] of pages) {
    await viewer.go(section, name);
    assert.deepEqual(
      await viewer.texts('main :is([aria-haspopup], .button, [href$=logs], pre)'),
      [],
    );
  }
  await viewer.shows('main', /Certificate\s+ok/, /worker-2\s+serving/);

  const { ID, Spec, Version } = await inspectService('shop_api');
  const update = `/services/${ID}/update?version=${Version.Index}`;
  const requests: readonly (readonly [string, string, object?])[] = [
    ['POST', update, { ...Spec, Mode: { Replicated: { Replicas: 1 } } }],
    ['POST', `${update}&rollback=previous`, Spec],
    ['POST', '/stacks/shop/rollback', {}],
    ['POST', '/jobs/backup/run'],
    ['POST', '/nodes/worker-1/drain'],
    ['GET', `/services/${ID}/logs?stdout=1`],
    ['GET', '/audit'],
  ];
  const headers = { authorization: `Bearer ${await viewer.evaluate(SESSION_KEY)}` };
  for (const [method, path, body] of requests) {
    const init = JSON.stringify({ method, headers, body: JSON.stringify(body) });
    const status = await viewer.evaluate(
      `fetch('${DASHBOARD_PATHS.api}${path}', ${init}).then((r) => r.status)`,
    );
    assert.equal(status, 403, `${method} ${path}`);
  }
});

test("a deployer's token logs in, and is offered actions only in its stack", {
  skip,
}, async (t) => {
  await swarmctl('user create ci --role deployer --stack shop --no-certificate');
  const token = await swarmctl('user token create ci');
  const deployer = await Tab.open(browser, tunnel.link.origin);
  t.after(() => deployer.page.close());
  await deployer.type('#token', 'wrong\n');
  await deployer.shows('.error', 'not valid');
  await deployer.type('#token', `${token}\n`);
  await deployer.go('Services', 'shop_web');
  await deployer.shows('main', 'Scale', 'Terminal');
  await deployer.go('Services', 'importer');
  assert.deepEqual(await deployer.texts('main :is([aria-haspopup], .tabs)'), []);
});

test('a stack shows its file, and compares its revisions', { skip }, async () => {
  const addTarget = 'echo the password | swarmctl backup target add --password-file - nas "$0"';
  await lab.exec(lab.manager, 'sh', '-c', addTarget, lab.file(lab.manager, 'backups'));
  for (const release of [1, 2, 3]) await deployPortal(lab, release);
  await tab.go('Stacks', PORTAL);
  await tab.shows('tbody', /application\s+healthy\s+3\/3\s+[\d.]+ [KM]iB\s+customer-portal/);
  await inspect('long-stack');

  await tab.press('File');
  await tab.shows('pre', 'DATABASE_URL: (hidden)', 'replicas: 3', `- ${PORTAL_ROUTE}:80`);
  await inspect('long-stack-file');
  await tab.press('Show values');
  await tab.shows('pre', `portal:${PORTAL_VALUE}@`, 'release3');
  await tab.page.select('select[name="file of"]', '1');
  await tab.shows('pre', 'release1', 'replicas: 1');

  await tab.press('Compare');
  await tab.shows('main .diff', 'DJANGO_SETTINGS_MODULE');
  assert.doesNotMatch((await tab.texts('main .diff')).join(), /depends_on/);
  await tab.page.select('[name=from]', '1');
  await tab.shows('main .diff', 'depends_on', 'postgres (started)');
  await inspect('long-stack-compare');
});

test('objects open by name, and by the ID of an old link', { skip }, async () => {
  const service = `${PORTAL}_django_gunicorn_application`;
  await tab.go('Services');
  await tab.shows('tbody', /application\n.*\s+healthy\s+3\/3\s+[\d.]+ [KM]iB\s+customer-portal/);
  const objects = [
    ['logs', 'service', service, '/logs'],
    ['service', 'service', service, ''],
    ['job', 'service', `${PORTAL}_clear_sessions`, ''],
    ['network', 'network', `${PORTAL}_default`, ''],
    ['node', 'node', 'manager', ''],
  ] as const;
  for (const [page, kind, name, view] of objects) {
    const [{ ID, Id }] = JSON.parse(await swarmctl(`${kind} inspect ${name}`));
    await tab.go('Audit');
    await tab.visit(`#/${kind}s/${ID ?? Id}${view}`);
    await tab.shows('h1', name);
    assert.equal(await tab.evaluate('location.hash'), `#/${kind}s/${name}${view}`);
    await inspect(`long-${page}`);
  }
  await tab.visit(`#/services/${service}`);
  await tab.page.reload();
  await tab.shows('main', service, /\d MiB\s+Last|\d KiB\s+Last/);
  await tab.press('Edit');
  await inspect('long-editor');
  await tab.go('Routes', PORTAL_ROUTE);
  await inspect('long-route');
  await tab.visit('#/services/shop_nothing');
  await tab.shows('h1', 'No such service');
});

test('secrets, images, backups and users have pages', { skip }, async () => {
  await tab.go('Secrets');
  await tab.shows(
    '[aria-label="Table of secrets"]',
    /\.v3\s+3\s+\S+(worker|application)/,
    /key\s+1\s+no service/,
  );
  await tab.shows('[aria-label="Table of configs"]', /gunicorn\s+1\s+\S+application/);
  await tab.go('Images');
  await tab.shows('tbody', /whoami:latest.*iB.*application/s);

  await swarmctl('backup target update nas --cluster-schedule @yearly');
  await swarmctl(`backup run ${PORTAL}_database`);
  await tab.go('Backups');
  await tab.shows(
    '[aria-label="Table of schedules"]',
    /database\s+backed up\s+(just now|\d+ \w+ ago)\s+in \d/,
    /documents\s+no backup yet\s+never/,
  );
  await tab.shows('[aria-label="Table of runs"]', /backup of \S+database\s+completed/);
  await tab.press(`${PORTAL}_database`);
  await tab.shows(
    '[aria-label="Table of backups"]',
    /database\s+manual, kept until at least \S+\s+[0-9a-f]{8}\s/,
  );
  await inspect('long-backups-of-volume');

  const name = 'alexandra.konstantinopoulos-support';
  await swarmctl(
    `user create ${name} --role viewer --grant logs --stack ${PORTAL} --expires 90d --no-certificate`,
  );
  await swarmctl(`user token create ${name}`);
  await tab.go('Users');
  await tab.shows('tbody', /support\s+active\s+viewer\s+logs\s+customer\S+\s+in 89 d\s+1 token/);
  await tab.go('Users', name);
  await tab.shows('[aria-label="Table of credentials"]', 'token');
  await inspect('long-user');
  await inspectSections('long');
});

test('a viewer reads no value, and is told what its role lacks', { skip }, async (t) => {
  const viewer = await logInAs(t, 'viewer');
  const pages = [
    [`stacks/${PORTAL}/file`, 'DATABASE_URL: (hidden)'],
    ['secrets', 'gunicorn'],
    ['images', 'busybox'],
    ['backups', 'Runs and stored backups require the role deployer.'],
    ['backups/nas', 'This page requires the role deployer.'],
    ['users', 'This page requires the role admin.'],
    ['audit', 'This page requires the role admin.'],
  ] as const;
  await viewer.shows('h1', 'Overview');
  for (const [path, text] of pages) {
    await viewer.visit(`#/${path}`);
    await viewer.shows('main', text);
    faults.push(...(await viewer.inspect(`viewer-${path.replace(/\/.*\/|\//, '-')}`)));
    assert.deepEqual(await viewer.texts('.error'), []);
    assert.doesNotMatch((await viewer.texts('main')).join(), /value-canary|Show values/);
  }
});

test('a failed backup shows its cause', { skip }, async () => {
  const target = lab.file(lab.manager, 'backups');
  await lab.exec(lab.manager, 'mv', target, `${target}.moved`);
  await lab.trySwarmctl(lab.manager, 'backup', 'run', `${PORTAL}_user_uploaded_documents`);
  await tab.go('Backups');
  await tab.shows('[aria-label="Table of schedules"]', /documents\n.*repository.*failing/s);
  await tab.shows('[aria-label="Table of runs"]', 'failed');
});

test("another origin's page is refused, even with the session's key", { skip }, async (t) => {
  const site = createServer((_request, response) => response.end('another site'));
  await once(site.listen(0, '127.0.0.1'), 'listening');
  t.after(() => site.close());
  const other = await Tab.open(
    browser,
    `http://127.0.0.1:${(site.address() as AddressInfo).port}/`,
  );
  t.after(() => other.page.close());
  const key = await tab.evaluate<string>(SESSION_KEY);
  const openStream = `new Promise((resolve) => {
    const socket = new WebSocket('ws://${tunnel.link.host}${DASHBOARD_PATHS.state}', ['${SOCKET_PROTOCOL}', '${key}']);
    socket.onopen = () => (resolve('open'), socket.close());
    socket.onerror = () => resolve('refused');
  })`;
  const request = (init: object) =>
    `fetch('${tunnel.link.origin}${DASHBOARD_PATHS.api}/jobs/backup/run', ${JSON.stringify({ method: 'POST', ...init })})
      .then((response) => response.status, () => 'refused')`;
  const authorized = request({ headers: { authorization: `Bearer ${key}` } });
  assert.equal(await other.evaluate(openStream), 'refused');
  assert.equal(await other.evaluate(authorized), 'refused');
  assert.equal(await other.evaluate(request({ mode: 'no-cors' })), 'refused');

  // The same scripts work from the dashboard's origin, and only that run is added.
  assert.equal(await tab.evaluate(openStream), 'open');
  assert.equal(await tab.evaluate(authorized), 201);
  await tab.go('Jobs', 'backup');
  await converges(async () =>
    assert.equal((await tab.texts('[aria-label="Table of runs"] tbody tr')).length, 2),
  );
});

test('a lost stream shows, reconnects and catches up', { skip }, async () => {
  await tab.go('Services');
  await tab.shows('tbody', 'mailer');
  tunnel.cut();
  await tab.shows('.banner', 'Connection lost');
  await swarmctl('service rm mailer');
  tunnel.restore();
  await converges(async () =>
    assert.doesNotMatch((await tab.texts('main')).join(), /Connection lost|mailer/),
  );
});

test('an unreachable node is marked, and every page still opens', { skip }, async () => {
  await lab.verb('freeze', 'worker-2');
  await tab.go('Nodes');
  await tab.shows('tbody', /worker-2\s+down/);
  await inspectSections('broken');
  await tab.go('Images');
  await tab.shows('.banner', /incomplete.*worker-2/);
  await tab.go('Nodes', 'worker-2');
  await tab.shows('.finding', 'node down');
  await inspect('broken-node');
  await lab.verb('thaw', 'worker-2');
});

test('no page has a serious accessibility fault, a CSP violation or a foreign request', {
  skip,
}, async () => {
  await tab.press('Log out', '.account');
  await tab.shows('h1', 'Log in');
  assert.deepEqual([...faults, ...tab.violations], []);
});
