// @covers dashboard/metrics manager/workloads/samples

// Canaries and autoscaling as a person sees them: the dashboard, `why` and alerts.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { Browser } from 'puppeteer-core';
import type { ServiceMetrics } from '../../../common/api/workloads/service-metrics.ts';
import { launch, Tab } from '../dashboard/browser.ts';
import { Tunnel } from '../dashboard/tunnel.ts';
import { converges, image, Lab, noLab } from '../lab.ts';
import { LoadedService } from '../load/loaded-service.ts';

const faults: string[] = [];
let lab: Lab;
let browser: Browser;
let tunnel: Tunnel;
let tab: Tab;

const swarmctl = async (line: string) =>
  (await lab.swarmctl(lab.manager, ...line.split(' '))).replace(/\s+/g, ' ');
const inspect = async (name: string) => void faults.push(...(await tab.inspect(`metrics-${name}`)));
const actions = () => tab.texts('.page-header button');
const get = (host: string, path: string) =>
  lab.exec(host, 'curl', '-fsS', '--unix-socket', '/run/swarm/swarmd.sock', `http://d${path}`);

async function logIn(role: string, service: string): Promise<void> {
  await tab.press('Log out', '.sidebar');
  await tab.type('#token', `${await swarmctl(`user token create ${role}`)}\n`);
  await tab.shows('.account', role);
  await tab.go('Services', service);
}

async function alerts(): Promise<string[]> {
  const all: { kind: string; summary: string }[] = JSON.parse(await get(lab.manager, '/alerts'));
  return all.map(({ kind, summary }) => `${kind}: ${summary}`);
}

describe('canaries and autoscaling in the dashboard', { skip: noLab }, () => {
  before(async () => {
    lab = await Lab.up({ managers: 2, workers: 0 });
    for (const role of ['viewer', 'operator', 'admin'])
      await swarmctl(`user create ${role} --role ${role} --no-certificate`);
    browser = await launch();
    tunnel = await Tunnel.open(lab, 'admin');
    tab = await Tab.open(browser, tunnel.link.href);
  });
  after(async () => {
    tunnel?.close();
    await browser?.close();
    await lab?.down();
  });

  test('a failed canary stays visible without its policy; an operator promotes the next', async (t) => {
    const shop = new LoadedService(t, lab, 'shop');
    await shop.create('--replicas 2');
    await shop.setRate(20);
    await logIn('viewer', 'shop');
    await shop.run('service update -d --canary steps=30,interval=1m --env-add FAIL_EVERY=2');
    await tab.shows('.page-header', 'canary failed');
    await tab.shows('.canary', /Errors\s+0\s+\d+ \(\d+%\)/);
    await tab.shows('.releases', 'update', 'rollback');
    const figures = /canary failed at 30%.*new: \d+ requests.*old: \d+ requests/;
    assert.match(await swarmctl('why shop'), figures);
    const [alert = '', ...others] = await alerts();
    assert.match(alert, figures);
    assert.deepEqual(others, []);
    await inspect('failed');

    await shop.run(
      'service update -d --canary steps=20/40,interval=10s,manual --env-add VERSION=2',
    );
    await tab.shows('.canary', 'live');
    await tab.shows('.page-header', 'awaiting promotion');
    await tab.shows('.plot', /canary [\d.]+\/s/);
    assert.deepEqual([await actions(), await alerts()], [[], []]);
    for (const host of lab.hosts) {
      const { Series }: ServiceMetrics = JSON.parse(await get(host, '/services/shop/metrics'));
      assert.equal(Series?.Stable.Requests[0], null);
      assert.ok(Series?.Canary?.Requests.some(Boolean));
      assert.doesNotMatch(await get(host, '/services/shop/metrics?series=0'), /Series/);
    }
    assert.match(
      await get(await lab.leader(lab.manager), '/metrics'),
      /^swarm_service_canary_share_ratio\{service="shop".* 0.4$/m,
    );
    await logIn('operator', 'shop');
    await tab.shows('.plots', 'Requests', 'Errors', 'p95 latency', 'CPU', 'Replicas');
    await tab.page.select('[aria-label="Time range"]', '5');
    await inspect('awaiting');
    await tab.begin('Promote');
    await tab.confirm('Promote');
    await tab.shows('.page-header', 'healthy');
    await tab.shows('.releases', 'promotion');

    await shop.run('service update -d --env-add VERSION=3');
    await tab.shows('.canary', 'began');
    await tab.begin('Roll back');
    await tab.confirm('Roll back');
    await tab.shows('.canary', 'cancelled');
    assert.deepEqual(await alerts(), []);
  });

  test('a service sleeps while it is diagnosed, and keeps its policies through edits', async (t) => {
    const preview = new LoadedService(t, lab, 'preview');
    await preview.create(
      '--autoscale min=0,max=2,rps=5,idle=10s --canary steps=50,interval=5s -p 8080:8000 --route preview.localhost:8000,tls=off',
    );
    await logIn('operator', 'preview');
    assert.ok(!(await actions()).includes('Scale'));
    await logIn('admin', 'preview');
    await converges(async () => {
      await swarmctl('network doctor');
      const { stdout } = await lab.trySwarmctl(lab.manager, 'why', 'preview.localhost');
      assert.match(stdout, /Route +ok.*Tasks +ok +preview:8000 is sleeping/s);
    });
    await preview.runs(0);
    await swarmctl('network doctor');
    assert.match(await get(lab.manager, '/routes?nodes=1'), /"State":"serving"/);
    assert.match(await swarmctl('why preview'), /^service preview: sleeping/);
    assert.deepEqual(await alerts(), []);
    await tab.shows('.page-header', 'sleeping');
    await inspect('sleeping');

    await preview.setRate(20);
    await tab.shows('.page-header', 'autoscale at max');
    await tab.shows('main', '1 → 0', /0 → \d/, /rps [\d.]+ per replica/);
    assert.match(`${await alerts()}`, /^autoscale-at-max/);
    await tab.page.select('[aria-label="Time range"]', '5');
    await inspect('at-max');
    await tab.begin('Scale');
    await tab.type('[name=min]', '1');
    await tab.type('[name=max]', '3');
    await inspect('range');
    await tab.confirm('Scale');
    await preview.runs(3);

    const { Labels } = (await preview.inspect()).Spec;
    await tab.press('Edit');
    await tab.type('#limitMemory', '256m');
    await tab.press('Review plan');
    await tab.shows('.plan', 'Plan for service');
    await tab.confirm('Apply');
    await tab.shows('.canary', '50%');
    const { Spec } = await preview.inspect();
    assert.deepEqual([Spec.Labels, Spec.Mode], [Labels, { Replicated: { Replicas: 3 } }]);
  });

  test('a canary that rolls its stack back is one alert, and stays in why', async () => {
    const deploy = (script: string) => {
      const web = {
        image: image('busybox'),
        init: true,
        command: ['sh', '-c', script],
        'x-canary': 'steps=50,interval=1m',
      };
      return lab.tryExecWith(
        JSON.stringify({ services: { web } }),
        lab.manager,
        ...'swarmctl stack deploy -f - app'.split(' '),
      );
    };
    assert.equal((await deploy('exec sleep 1d')).code, 0);
    assert.notEqual((await deploy('echo "<b>broken</b>"; sleep 2; exit 3')).code, 0);
    assert.deepEqual(
      (await alerts()).map((line) => line.split(':')[0]),
      ['canary-failed'],
    );
    assert.match(await swarmctl('why app_web'), /1\/1 tasks running.*canary failed.*broken/);
    await tab.go('Services', 'app_web');
    await tab.shows('.finding', '<b>broken</b>');
    await inspect('stack');
  });

  test('every page was accessible, fitted a phone and obeyed the CSP', () => {
    assert.deepEqual([...faults, ...tab.violations], []);
  });
});
