// @covers dashboard/editor dashboard/actions dashboard/compose

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { Browser } from 'puppeteer-core';
import type { ServiceObject } from '../../../common/api/docker/objects.ts';
import { launch, Tab } from '../dashboard/browser.ts';
import { Tunnel } from '../dashboard/tunnel.ts';
import { converges, image, inUrl, Lab, lines, noLab } from '../lab.ts';

const MARKUP = '<b>canary</b>';
const MEMORY_LIMIT =
  'cat /sys/fs/cgroup/memory.max 2>/dev/null || cat /sys/fs/cgroup/memory/memory.limit_in_bytes';
const faults: string[] = [];
let lab: Lab;
let browser: Browser;
let tunnel: Tunnel;
let tab: Tab;

const swarmctl = (line: string, ...rest: string[]) =>
  lab.swarmctl(lab.manager, ...line.split(' '), ...rest);
const inspect = async (name: string) => void faults.push(...(await tab.inspect(`editor-${name}`)));
const inTask = (service: string, script: string) =>
  swarmctl(`--cluster exec ${service}.1 sh -c`, script);
const focused = () => tab.evaluate<string>('document.activeElement.id');

async function specOf(name: string): Promise<ServiceObject['Spec']> {
  return JSON.parse(await swarmctl(`service inspect ${name}`))[0].Spec;
}

/** A new row takes the focus, and Tab moves through its cells. */
async function addRow(noun: string, ...cells: string[]): Promise<void> {
  await tab.press(`Add ${noun}`);
  await converges(async () => assert.match(await focused(), /-added-\d+-0$/));
  for (const cell of cells) {
    await tab.page.keyboard.type(cell);
    await tab.page.keyboard.press('Tab');
  }
}

async function review(): Promise<string[]> {
  await tab.press('Review plan');
  await tab.shows('.plan, .field-error', 'Plan for service');
  return tab.texts('.plan div');
}

function answers(host: string, body: RegExp): Promise<void> {
  const resolve = `${host}:443:${inUrl(lab.address(lab.manager))}`;
  return converges(async () =>
    assert.match(
      (await lab.client('curl', '-ksS', '-m', '10', '--resolve', resolve, `https://${host}/`))
        .stdout,
      body,
    ),
  );
}

async function deployShop(): Promise<void> {
  const api = { image: image('nginx'), environment: { PASSWORD: 'stored-canary' } };
  const agent = {
    image: image('busybox'),
    init: true,
    network_mode: 'service:api',
    environment: api.environment,
    command: ['sh', '-c', 'echo agent started; exec sleep 1d'],
  };
  const file = JSON.stringify({ services: { api, agent } });
  const { code, stderr } = await lab.tryExecWith(
    file,
    lab.manager,
    ...'swarmctl stack deploy -f - shop'.split(' '),
  );
  assert.equal(code, 0, stderr);
}

async function logIn(name: string, flags: string): Promise<void> {
  await swarmctl(`user create ${name} ${flags} --no-certificate`);
  await tab.press('Log out', '.sidebar');
  await tab.type('#token', `${await swarmctl(`user token create ${name}`)}\n`);
  await tab.shows('.account', name);
}

describe('editing services in the dashboard', { skip: noLab }, () => {
  before(async () => {
    lab = await Lab.up({ workers: 0 });
    await deployShop();
    browser = await launch();
    tunnel = await Tunnel.open(lab, 'admin');
    tab = await Tab.open(browser, tunnel.link.href);
  });
  after(async () => {
    tunnel?.close();
    await browser?.close();
    await lab?.down();
  });

  test('errors appear at their fields, and lose no input', async () => {
    await tab.go('Services');
    await tab.press('New service');
    await tab.type('#name', 'shop_api');
    await addRow('variable', MARKUP, 'a "b" $c');
    await addRow('variable', 'MODE', 'one');
    await addRow('route', 'web.test', '80');
    await addRow('port', '8080', '80');
    await addRow('volume', 'files', '/files');
    await tab.type('#limitMemory', 'much\n');
    await tab.shows('#limitMemory-error', 'at least 4 MiB');
    await converges(async () => assert.equal(await focused(), 'image'));
    await inspect('errors');
    await tab.type('#limitMemory', '64m');
    await tab.type('#image', `${image('nginx')}:missing\n`);
    await tab.shows('#image-error', 'does not exist');
    await tab.type('#image', `${image('nginx')}\n`);
    await tab.shows('#name-error', 'already exists');
    await tab.type('#name', 'web');
    await tab.go('Services');
    await tab.press('New service');
  });

  test("a new service has the CLI's plan, and its effect", async () => {
    const flags = `--name web -e ${MARKUP}=x -e MODE=one --limit-memory 64m --route web.test:80 -p 8080:80 --mount src=files,dst=/files`;
    assert.deepEqual(
      await review(),
      lines(await swarmctl(`service create --dry-run ${flags} ${image('nginx')}`)),
    );
    await tab.shows('.plan', MARKUP, /nginx:latest@sha256:/);
    await inspect('create-plan');
    await tab.confirm('Create');
    await tab.shows('.page-header', 'web', 'healthy');
    await answers('web.test', /Welcome/);
    assert.match(await lab.http(lab.manager, 8080), /Welcome/);
    assert.ok(lines(await swarmctl('--cluster exec web.1 env')).includes(`${MARKUP}=a "b" $c`));
    assert.equal(await inTask('web', `echo kept >/files/note; ${MEMORY_LIMIT}`), `${64 * 2 ** 20}`);
  });

  test('a concurrent change is planned again, and kept', async () => {
    await tab.press('Edit');
    await tab.type('#image', image('whoami'));
    await tab.press('Show and edit', '[aria-label="variable 2"]');
    await tab.type('textarea', 'two');
    await tab.page.keyboard.sendCharacter('\nlines');
    await tab.type('#limitMemory', '96m');
    await tab.type('#routes-0-0', 'www.test');
    const flags = `--image ${image('whoami')} --env-add MODE=x --limit-memory 96m --route-rm web.test --route-add www.test:80`;
    assert.deepEqual(
      await review(),
      lines(await swarmctl(`service update --dry-run ${flags} web`)),
    );

    await swarmctl('service update --env-add THEIRS=kept --limit-memory 80m web');
    const theirs = await specOf('web');
    await tab.press('Apply', 'dialog');
    await tab.shows('dialog', 'nothing was applied', '80 MiB → 96 MiB');
    assert.deepEqual(await specOf('web'), theirs);
    await inspect('replanned');
    await tab.confirm('Apply');
    await answers('www.test', /^host=/);
    await tab.shows('main', 'update completed');
    const effect = await inTask('web', `echo "$MODE $THEIRS"; cat /files/note; ${MEMORY_LIMIT}`);
    assert.equal(effect, `two\nlines kept\nkept\n${96 * 2 ** 20}`);
  });

  test('the page follows a rollout, and explains its failure', async () => {
    await tab.press('Edit');
    await tab.type('#reserveCpu', '999');
    await review();
    await tab.confirm('Apply');
    await tab.shows('main', 'Updating: 0 of 1');
    await inspect('rollout');
    await tab.press('Edit');
    await tab.type('#reserveCpu', '0');
    await tab.type('#image', image('busybox'));
    await review();
    await tab.confirm('Apply');
    await tab.shows('.finding', /paused/, 'Roll back');
    await inspect('failed');
  });

  test('a deployer edits and creates only in its stack', async () => {
    await logIn('ann', '--role deployer --stack shop');
    await tab.go('Services', 'web');
    assert.deepEqual(await tab.texts('.tabs'), []);
    const stored = await specOf('shop_api');
    await tab.go('Services', 'shop_api');
    await tab.press('Edit');
    await addRow('variable', 'LEVEL', 'debug');
    await addRow('route', 'www.test/api', '80');
    await tab.press('Review plan');
    await tab.shows('.row-routes .field-error', 'permission denied');
    await inspect('stack-service');
    await tab.press('Remove', '.row-routes');
    await review();
    await tab.shows('dialog', 'the next deploy overwrites');
    assert.doesNotMatch(await tab.page.content(), /stored-canary/);
    await tab.confirm('Apply');
    Object.assign(stored.TaskTemplate.ContainerSpec!, {
      Env: ['PASSWORD=stored-canary', 'LEVEL=debug'],
    });
    assert.deepEqual(await specOf('shop_api'), stored);
    await tab.shows('main', 'update completed');

    await tab.go('Services');
    await tab.press('New service');
    await tab.type('#name', 'cache');
    await tab.type('#image', image('whoami'));
    await tab.type('[value=shop_default]', ' ');
    assert.deepEqual(await tab.texts('#stack option'), ['shop']);
    await review();
    await tab.confirm('Create');
    await converges(async () =>
      assert.match(await inTask('shop_api', 'wget -qO- cache'), /^host=/),
    );
    assert.match(await swarmctl('audit'), /ann .*service\.create .*shop_cache/);
  });

  test('a sidecar has its image, logs and terminal shown', async () => {
    await tab.go('Services', 'shop_api');
    await tab.shows('.facts', /Sidecars\s+agent .*busybox/);
    await tab.press('Logs');
    await tab.shows('.log-line', /shop_api\.1\.\w+\.agent\s+agent started/);
    await tab.press('Terminal');
    await tab.shows('main option', 'sidecar agent');
  });

  test('an edit of a stopped service applies at its start, and a deploy overwrites it', async () => {
    await tab.begin('Stop');
    await tab.confirm('Stop');
    await tab.shows('.page-header', 'stopped');
    await tab.press('Edit');
    await tab.type('#image', image('whoami'));
    assert.doesNotMatch((await review()).join(), /restarts/);
    await tab.shows('dialog', 'shop_api is stopped');
    await tab.confirm('Apply');
    await inspect('stopped');
    await tab.begin('Start');
    await tab.confirm('Start');
    const probe = () => inTask('shop_api', 'echo "level=$LEVEL"; wget -qO- 127.0.0.1');
    await converges(async () => assert.match(await probe(), /^level=debug\nhost=/));
    await deployShop();
    await converges(async () => assert.match(await probe(), /^level=\n.*Welcome/));
  });

  test('an operator is offered neither', async () => {
    await logIn('eve', '--role operator');
    await tab.go('Services', 'web');
    assert.deepEqual(await tab.texts('.tabs a'), ['Summary', 'Logs']);
    await tab.go('Services');
    assert.deepEqual(await tab.texts('.page-header a'), []);
    await tab.evaluate(`location.hash = '#/services/new'`);
    await tab.shows('main', 'Not allowed');
  });

  test('no page had an accessibility, layout or CSP fault', () => {
    assert.deepEqual([...faults, ...tab.violations], []);
  });
});
