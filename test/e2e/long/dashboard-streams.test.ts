// @covers dashboard/logs dashboard/terminal dashboard/connection swarmd/dashboard

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, type TestContext, test } from 'node:test';
import type { Browser } from 'puppeteer-core';
import { ApiClient } from '../../../swarmctl/client/client.ts';
import { onEnd, tempDir } from '../../support/cleanup.ts';
import { launch, Tab } from '../dashboard/browser.ts';
import { converges, image, inUrl, Lab, noLab } from '../lab.ts';

const skip = noLab;
const WORKER = 'worker-1';
const PORT = 8443;
const CHATTER = String.raw`i=0; while :; do i=$((i+1)); printf '\033[31m<b id=canary>line %s</b>\033[0m\n' $i; sleep 0.2; done`;
let lab: Lab;
let browser: Browser;

before(async () => {
  if (skip) return;
  process.env['SWARMD_FLAGS'] = `--dashboard-addr :${PORT}`;
  lab = await Lab.up({ managers: 1, workers: 1 });
  browser = await launch();
  await swarmctl(
    'service create --init --mode global --name talk',
    image('busybox'),
    'sh',
    '-c',
    CHATTER,
  );
});
after(async () => {
  await browser?.close();
  await lab?.down();
});

const swarmctl = (line: string, ...rest: string[]) =>
  lab.swarmctl(lab.manager, ...line.split(' '), ...rest);

/** Runs `swarmctl dashboard` over an `ssh` that runs the remote command here, and opens what it opens. */
async function openOverSsh(t: TestContext) {
  const [bin, home] = [await tempDir(t), await tempDir(t)];
  const cli = lab.file(lab.manager, 'bin/swarmctl');
  const script = (name: string, line: string) =>
    writeFile(join(bin, name), `#!/bin/sh\n${line}\n`, { mode: 0o755 });
  await script('ssh', `exec '${cli}' -H '${lab.socket(lab.manager)}' system dial-stdio`);
  await script('browser', 'true');
  const env = {
    ...process.env,
    PATH: `${bin}:${process.env['PATH']}`,
    HOME: home,
    XDG_CACHE_HOME: await tempDir(t),
    BROWSER: 'browser',
  };
  const child = spawn(cli, ['-H', 'ssh://manager', 'dashboard'], {
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onEnd(t, () => child.kill());
  const [link] = await once(child.stdout, 'data');
  const tab = await Tab.open(browser, new URL(String(link)).origin);
  await converges(async () =>
    tab.page.goto(`file://${home}/${(await readdir(home))[0]}/login.html`),
  );
  await tab.shows('h1', 'Overview');
  tab.violations.length = 0;
  await tab.go('Services', 'talk');
  return { tab, child, home };
}

test('logs of all tasks are merged as text, searched and followed', { skip }, async (t) => {
  const { tab, child, home } = await openOverSsh(t);
  await tab.press('Logs');
  await tab.shows('.log-task', 'talk.manager', `talk.${WORKER}`);
  await tab.shows('.log-text', /^<b id=canary>line \d+<\/b>$/m);
  assert.equal(await tab.evaluate(`document.getElementById('canary')`), null);
  const colours = `new Set([...document.querySelectorAll('.log-task')].map((one) => getComputedStyle(one).color)).size`;
  assert.equal(await tab.evaluate(colours), 2);
  const count = (await tab.texts('.log-line')).length;
  await converges(async () =>
    assert.ok((await tab.texts('.log-line')).length > count, 'no new line'),
  );
  assert.deepEqual(await tab.inspect('logs'), []);
  await converges(async () => assert.ok((await tab.texts('.log-line')).length > 20));
  // A browser scrolls when a resize wraps the lines, which must not end following.
  await tab.evaluate(`((view) => {
    Object.assign(view.style, { minHeight: 0, maxHeight: '60px' });
    view.dispatchEvent(new Event('scroll'));
  })(document.querySelector('.log-lines'))`);
  const isFollowing = () => tab.evaluate(`document.querySelector('.logs [type=checkbox]').checked`);
  assert.equal(await isFollowing(), true);
  const number = /\d+/.exec((await tab.texts('.log-text')).at(-1) ?? '');
  const wanted = `line ${number}<`;
  await tab.type('input[type=search]', wanted.toUpperCase());
  await converges(async () =>
    assert.deepEqual(await tab.texts('.log-line mark'), [wanted, wanted]),
  );
  assert.deepEqual(tab.violations, []);

  child.kill('SIGINT');
  assert.deepEqual(await once(child, 'exit'), [0, null]);
  assert.deepEqual(await readdir(home), []);
  await tab.shows('.logs [role=status]', 'Reconnect');
});

test('a crash is a boundary in the logs, also once its task is gone', { skip }, async (t) => {
  const { tab } = await openOverSsh(t);
  await tab.press('Logs');
  await tab.shows('.log-task', `talk.${WORKER}`);
  const container = await lab.swarmctl(WORKER, 'ps', '-q');
  const [task = ''] = (await swarmctl(`service ps -q -f node=${WORKER} talk`)).split('\n');
  await lab.exec(
    WORKER,
    'kill',
    '-9',
    await lab.swarmctl(WORKER, 'inspect', '-f', '{{.State.Pid}}', container),
  );
  const boundary = new RegExp(`talk.${WORKER}.${task.slice(0, 6)}\\s+exited \\(exit code 137\\)`);
  await tab.shows('.log-exit.failed', boundary);
  await converges(async () => assert.equal(new Set(await tab.texts('.log-task')).size, 3));
  assert.deepEqual(await tab.inspect('logs-crash'), []);

  await lab.swarmctl(WORKER, 'rm', container);
  await tab.type('input[type=search]', 'LINE 1<');
  await tab.press('Search older lines too');
  await tab.shows('.log-exit.failed', boundary);
  await converges(async () => assert.equal((await tab.texts('.log-line mark')).length, 3));
  assert.deepEqual(tab.violations, []);
});

test('a terminal on another node resizes, survives a flood, and ends', { skip }, async (t) => {
  const { tab } = await openOverSsh(t);
  const run = (line: string) => tab.page.keyboard.type(`${line}\n`);
  await tab.press('Terminal');
  await tab.shows('select', WORKER);
  await tab.evaluate(`document.querySelector('main select').selectedIndex = 1`);
  await tab.press('Open terminal');
  await tab.shows('.xterm-rows', '#');
  await run(String.raw`printf '\033[38;2;250;200;10m%s\033[0m\n' $((6*7))rgb`);
  await tab.shows('.xterm-rows', '42rgb');
  const colour = `getComputedStyle([...document.querySelectorAll('.xterm-rows span')].find((one) => one.textContent === '42rgb')).color`;
  assert.equal(await tab.evaluate(colour), 'rgb(250, 200, 10)');
  assert.deepEqual(await tab.inspect('terminal'), []);

  await tab.page.setViewport({ width: 390, height: 800 });
  await run('until [ $(stty size | cut -d" " -f2) -lt 60 ]; do sleep 0.1; done; echo narrow$?');
  await tab.shows('.xterm-rows', 'narrow0');
  await run('yes $(seq 500) | head -c 1000000; echo; echo flood$?');
  await tab.shows('.xterm-rows', 'flood0');
  await run('exit 7');
  await tab.shows('.exec [role=status]', 'exited with code 7');

  await tab.type('.exec input', 'nothing');
  await tab.press('New session');
  await tab.shows('.exec [role=status]', 'exited with code 127');
  assert.deepEqual(tab.violations, []);
});

test('leaving the terminal ends its shell', { skip }, async (t) => {
  const { tab } = await openOverSsh(t);
  const container = await swarmctl('ps -q');
  const processes = () => swarmctl(`exec ${container} ps`);
  await tab.press('Terminal');
  await tab.press('Open terminal');
  await tab.shows('.xterm-rows', '#');
  await tab.page.keyboard.type('sleep 4321\n');
  await converges(async () => assert.match(await processes(), /sleep 4321/));
  await tab.go('Nodes');
  await converges(async () => assert.doesNotMatch(await processes(), /sleep 4321| sh$/m));
});

test('an open page and its logs reconnect after a daemon restart', { skip }, async (t) => {
  const { tab } = await openOverSsh(t);
  await tab.press('Logs');
  await tab.shows('.log-task', `talk.${WORKER}`);
  await lab.verb('restart', lab.manager);
  const status = `fetch('/session', { headers: { authorization: 'Bearer ' + localStorage.getItem('swarm-session') } }).then(({ status }) => status)`;
  await converges(async () => assert.equal(await tab.evaluate(status), 200));
  await lab.verb('kill', lab.manager);
  await tab.shows('.banner', 'Connection lost');
  await tab.shows('.logs [role=status]', 'Reconnect');
  await lab.verb('restart', lab.manager);
  await converges(async () =>
    assert.doesNotMatch((await tab.texts('main')).join(), /Connection lost|Reconnect/),
  );
  await tab.shows('.log-task', `talk.${WORKER}`);
  assert.deepEqual(tab.violations, []);
});

test("the TLS port has a certificate of the swarm's CA, and its logins last until revoked", {
  skip,
}, async (t) => {
  const ca = join(await tempDir(t), 'ca.pem');
  await writeFile(ca, await swarmctl('ca'));
  const origin = `https://${inUrl(lab.address(lab.manager))}:${PORT}`;
  const curl = async (path: string, ...args: string[]) => {
    const { code, stdout, stderr } = await lab.client(
      'curl',
      '-gsS',
      '--cacert',
      ca,
      ...args,
      origin + path,
    );
    assert.equal(code, 0, stderr);
    return stdout;
  };
  const logIn = async (login: object) =>
    JSON.parse(await curl('/session', '-d', JSON.stringify(login)));
  assert.match(await converges(() => curl('/')), /<div id="app">/);
  assert.match(await curl('/api/services'), /SWM_UNAUTHENTICATED/);

  const [url, code] = (await swarmctl('dashboard --link --role viewer')).split('/#login=');
  assert.equal(url, origin);
  const root = ['-H', `Authorization: Bearer ${(await logIn({ code })).key}`];

  const { Token: token } = await createToken('ann');
  const bearer = ['-H', `Authorization: Bearer ${(await logIn({ token })).key}`];
  assert.match(await curl('/api/services', ...bearer), /"Name":"talk"/);
  await lab.verb('kill', lab.manager);
  await lab.verb('restart', lab.manager);
  await converges(async () =>
    assert.match(await curl('/api/services', ...bearer), /"Name":"talk"/),
  );
  assert.match(await curl('/session', ...root), /"Role":"viewer"/);
  await swarmctl('user rm ann');
  assert.match(await curl('/api/services', ...bearer), /SWM_UNAUTHENTICATED/);
  assert.match(await swarmctl('audit'), /ann.*dashboard\.login/);

  await swarmctl('leave --force');
  await swarmctl(`init --advertise-addr ${lab.address(lab.manager)}`);
  await writeFile(ca, await swarmctl('ca'));
  assert.match(await converges(() => curl('/session', ...root)), /SWM_UNAUTHENTICATED/);
});

async function createToken(Name: string): Promise<{ Token: string }> {
  const api = new ApiClient(lab.socket(lab.manager));
  await api.post('/users/create', { body: { Name, Role: 'operator' } });
  return api.post(`/users/${Name}/tokens`, { body: {} });
}
