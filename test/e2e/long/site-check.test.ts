// @covers swarmctl/data/backup swarmctl/service/progress manager/health/findings/routes

// The site check's special cases. Each has its own stack, so several run at once.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { after, before, describe, test } from 'node:test';
import { pemFor } from '../../support/route-secrets.ts';
import { CLIENT_ADDRESS, converges, image, type Lab, noLab } from '../lab.ts';
import { labForSites, type Outcome, SAYS_HEALTHY, SiteStack } from '../site/stack.ts';
import { changed, FIRST_SITE, type Site } from '../site/tiers.ts';

let lab: Lab;

const broken = (site: Site): Site => changed(site, 'app', { app: { STATUS: 500 } });
const sql = (stack: SiteStack, statement: string): Promise<Outcome> =>
  stack.swarmctl(`stack exec -T db psql -U shop -c "${statement}"`);

function passed({ code, output }: Outcome): string {
  assert.equal(code, 0, output);
  return output;
}

function assertNames500(stack: SiteStack, output: string): void {
  assert.match(output, new RegExp(`${stack.name}\\.test.*\\b500\\b`));
  assert.doesNotMatch(output, SAYS_HEALTHY);
}

function failed(stack: SiteStack, { code, output }: Outcome): string {
  assert.equal(code, 1, output);
  assertNames500(stack, output);
  return output;
}

async function assertStatus(stack: SiteStack, status: number, path = '/'): Promise<void> {
  for (const answer of await stack.answers(path)) assert.match(answer, new RegExp(`^${status} `));
}

/** A bad release fails, and a good one passes. */
async function assertIsChecked(
  stack: SiteStack,
  site: Site,
  ...curlFlags: string[]
): Promise<void> {
  failed(stack, await stack.deploy(broken(site)));
  const good = changed(site, 'app');
  passed(await stack.deploy(good));
  await stack.assertServes(good, '/', ...curlFlags);
}

describe('the site check', { skip: noLab, concurrency: 3 }, () => {
  before(async () => {
    lab = await labForSites();
  });
  after(() => lab?.down());

  test('checks a route that allows no node', async (t) => {
    const stack = new SiteStack(t, lab, 'allow');
    const site = { ...FIRST_SITE, routeOptions: `,allow=${CLIENT_ADDRESS}` };
    assert.match(passed(await stack.deploy(site)), SAYS_HEALTHY);
    await assertIsChecked(stack, site);
  });

  test('checks a route with basic-auth', async (t) => {
    const stack = new SiteStack(t, lab, 'auth');
    stack.project.write('users', `ann:${execFileSync('openssl', ['passwd', '-1', 'test'])}`);
    stack.override({ secrets: { users: { file: 'users' } } });
    const site = { ...FIRST_SITE, routeOptions: ',basic-auth=users' };
    assert.match(passed(await stack.deploy(site)), SAYS_HEALTHY);
    await assertStatus(stack, 401);
    await assertIsChecked(stack, site, '--user', 'ann:test');
  });

  test('wakes no sleeping service that the deploy left alone', async (t) => {
    const stack = new SiteStack(t, lab, 'sleep');
    const wiki = {
      image: image('whoami'),
      stop_signal: 'KILL',
      'x-routes': ['wiki.test:80,tls=off'],
      'x-autoscale': 'min=0,max=1,idle=5s',
    };
    stack.override({ services: { wiki } });
    passed(await stack.deploy(FIRST_SITE));
    const decisionsOfSleeper = async (): Promise<unknown> => {
      const [service] = JSON.parse(passed(await stack.swarmctl('service inspect sleep_wiki')));
      assert.ok(service.Sleeping);
      return service.AutoscaleStatus.Decisions;
    };
    const decisions = await converges(decisionsOfSleeper);
    await assertIsChecked(stack, FIRST_SITE);
    assert.deepEqual(await decisionsOfSleeper(), decisions);
  });

  for (const status of [401, 404, 500]) {
    test(`passes a site that has always answered ${status}`, async (t) => {
      const stack = new SiteStack(t, lab, `always${status}`);
      const first = { ...FIRST_SITE, app: { STATUS: status } };
      const second = changed(first, 'app');
      const output = passed(await stack.deploy(first));
      if (status === 500) assertNames500(stack, output);
      else assert.match(output, SAYS_HEALTHY);
      passed(await stack.deploy(second));
      passed(await stack.deploy(changed(second, 'proxy')));
      await assertStatus(stack, status);
    });
  }

  test('protects a site that has worked only since its migration', async (t) => {
    const stack = new SiteStack(t, lab, 'migrated');
    const migrate = (table: string) => stack.swarmctl(`stack run -T app python3 /app.py ${table}`);
    const first = { ...FIRST_SITE, app: { TABLE: 'orders' } };
    assertNames500(stack, passed(await stack.deploy(first)));
    passed(await migrate('orders'));
    await stack.assertServes(first);
    await converges(async () => passed(await stack.swarmctl('why migrated')));

    const second = changed(first, 'app', { app: { TABLE: 'invoices' } });
    failed(stack, await stack.deploy(second));
    // A one-off command succeeds even if it leaves the site broken.
    passed(await migrate('other'));
    failed(stack, await stack.deploy(second));
    passed(await migrate('invoices'));
    assert.match(passed(await stack.deploy(second)), SAYS_HEALTHY);
    await stack.assertServes(second);
  });

  test("fails if a static home page works, and all visitors' requests get 500", async (t) => {
    const stack = new SiteStack(t, lab, 'static');
    const site = { ...FIRST_SITE, nginx: 'location = / { return 200 home; }' };
    passed(await stack.deploy(site));
    await stack.startVisitors('/api/');
    failed(stack, await stack.deploy(broken(site)));
    await assertStatus(stack, 200);
    await assertStatus(stack, 500, '/api/1');
    failed(stack, await stack.deploy(broken(site)));
    passed(await stack.deploy(site));
    await stack.assertServes(site, '/api/1');
  });

  test('rolls back the prune of an upstream, whose address nginx has resolved once', async (t) => {
    const stack = new SiteStack(t, lab, 'pruned');
    passed(await stack.deploy(FIRST_SITE));
    const pruned = { ...FIRST_SITE, isAppRemoved: true };
    const { code, output } = await stack.deploy(pruned, '--rollback-on-failure');
    assert.equal(code, 1, output);
    await stack.assertServes(FIRST_SITE);
  });

  test('fails a restore from before a password change', async (t) => {
    const stack = new SiteStack(t, lab, 'restored');
    const changePassword = async () =>
      passed(await sql(stack, "ALTER USER shop PASSWORD 'second'"));
    const repository = `${stack.project.path}/repository`;
    passed(await stack.swarmctl(`backup target add disk ${repository} --password-file password`));
    stack.override({ volumes: { data: { 'x-backup': { target: 'disk' } } } });
    passed(await stack.deploy(FIRST_SITE));
    passed(await stack.swarmctl('backup run restored_data'));
    passed(await stack.swarmctl('backup restore --yes restored_data'));
    await stack.assertServes(FIRST_SITE);

    await changePassword();
    stack.project.write('password', 'second');
    passed(await stack.deploy(FIRST_SITE));
    failed(stack, await stack.swarmctl('backup restore --yes restored_data'));
    await assertStatus(stack, 500);
    await changePassword();
    await stack.assertServes(FIRST_SITE);
    await converges(async () => passed(await stack.swarmctl('why restored')));
  });

  test('fails a service update of an unrouted tier', async (t) => {
    const stack = new SiteStack(t, lab, 'updated');
    passed(await stack.deploy(FIRST_SITE));
    failed(stack, await stack.swarmctl('service update --env-add STATUS=500 updated_app'));
    await assertStatus(stack, 500);
    passed(await stack.swarmctl('service update --env-rm STATUS updated_app'));
    await stack.assertServes(FIRST_SITE);
  });

  test('waits for a backend without a health check to listen, and warns of loopback', async (t) => {
    const stack = new SiteStack(t, lab, 'unchecked');
    const proxy = { depends_on: { app: { condition: 'service_started' } } };
    stack.override({ services: { proxy, app: { healthcheck: { test: ['NONE'] } } } });
    const first = { ...FIRST_SITE, app: { LISTEN_DELAY_S: 4 } };
    passed(await stack.deploy(first));
    await converges(() => stack.assertServes(first));

    const second = changed(first, 'app');
    for (const replace of [() => stack.deploy(second), () => stack.swarmctl('stack restart app')]) {
      let isDone = false;
      const outcome = replace().finally(() => {
        isDone = true;
      });
      while (!isDone) await assertStatus(stack, 200);
      passed(await outcome);
      await stack.assertServes(second);
    }

    const loopback = changed(second, 'app', { app: { ADDRESS: '127.0.0.1' } });
    const { code, output } = await stack.deploy(loopback);
    assert.equal(code, 1, output);
    assert.match(output, /unchecked\.test.*\b502\b/);
    assert.match((await stack.swarmctl('why unchecked')).output, /only on loopback \(8000\/tcp\)/);
    assert.match(passed(await stack.deploy(second)), SAYS_HEALTHY);
  });

  test('warns of a backend that moves to loopback in a stack without routes', async (t) => {
    const stack = new SiteStack(t, lab, 'unrouted');
    const deployOn = async (address: string): Promise<string> => {
      const command = `python3 -m http.server --bind ${address} 8000`;
      const app = { image: image('django'), command, stop_signal: 'KILL' };
      stack.project.compose({ name: stack.name, services: { app } });
      return passed(await stack.swarmctl('stack deploy'));
    };
    assert.match(await deployOn('0.0.0.0'), SAYS_HEALTHY);
    for (const output of [
      await deployOn('127.0.0.1'),
      (await stack.swarmctl('why unrouted')).output,
    ]) {
      assert.match(output, /only on loopback \(8000\/tcp\)/);
      assert.doesNotMatch(output, SAYS_HEALTHY);
    }
    assert.match(await deployOn('0.0.0.0'), SAYS_HEALTHY);
  });

  test('explains a task that speaks only TLS', async (t) => {
    const stack = new SiteStack(t, lab, 'secure');
    stack.project.write('tls.pem', await pemFor('secure.test'));
    stack.override({
      services: { proxy: { secrets: ['tls'] } },
      secrets: { tls: { file: 'tls.pem' } },
    });
    const nginx = 'ssl on; ssl_certificate /run/secrets/tls; ssl_certificate_key /run/secrets/tls;';
    const site = { ...FIRST_SITE, nginx };
    assert.doesNotMatch(passed(await stack.deploy(site)), SAYS_HEALTHY);
    await assertStatus(stack, 400);
    for (const ref of ['secure', 'secure_proxy', 'secure.test'])
      assert.match((await stack.swarmctl(`why ${ref}`)).output, /TLS.*protocol(=|:\s+)https/s);
    const repair = await stack.deploy({ ...site, routeOptions: ',protocol=https' });
    assert.match(passed(repair), SAYS_HEALTHY);
    await stack.assertServes(site);
  });
});
