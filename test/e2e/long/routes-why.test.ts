// @covers manager/health/findings manager/edge/routes swarmctl/commands/route

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { after, before, type TestContext, test } from 'node:test';
import { quotedCommands } from '../../unit/docs/shell-commands.ts';
import { converges, image, inUrl, Lab, noLab } from '../lab.ts';

const skip = noLab;
const MANAGER = 'manager';
const WORKER = 'worker-1';
const HOST = 'shop.test';
let lab: Lab;

before(async () => {
  if (skip) return;
  lab = await Lab.up({ managers: 1, workers: 1 });
  // In the manager's mount namespace, a hosts file stands in for DNS.
  pointTo();
  writeFileSync(lab.file(MANAGER, 'run/nsswitch.conf'), 'hosts: files\n');
  for (const file of ['hosts', 'nsswitch.conf'])
    await lab.exec(MANAGER, 'mount', '--bind', `/run/${file}`, `/etc/${file}`);
});
after(() => lab?.down());

const swarmctl = (line: string, ...rest: string[]) =>
  lab.swarmctl(MANAGER, ...line.split(' '), ...rest);

function pointTo(node?: string): void {
  const record = node ? `${lab.address(node)} ${HOST}\n` : '';
  writeFileSync(lab.file(MANAGER, 'run/hosts'), `127.0.0.1 localhost\n${record}`);
}

/** Waits for the exit code and the patterns; returns the output, unwrapped. */
function why(
  t: TestContext,
  ref: string,
  exitCode: number,
  ...patterns: RegExp[]
): Promise<string> {
  return converges(async () => {
    const { stdout, stderr, code } = await lab.trySwarmctl(MANAGER, 'why', ref);
    const text = `${stdout}${stderr}`.replace(/\s+/g, ' ');
    for (const pattern of patterns) assert.match(text, pattern);
    assert.equal(code, exitCode, text);
    t.diagnostic(`$ swarmctl why ${ref}\n${stdout}${stderr}`);
    return text;
  });
}

async function runRemedy(output: string): Promise<void> {
  const [command] = quotedCommands(output.split('Next:')[1] ?? '');
  assert.ok(command, output);
  await lab.exec(MANAGER, 'sh', '-c', command);
}

/** Once `why` says so, the first request must succeed. */
async function becomesHealthy(t: TestContext): Promise<void> {
  await why(t, HOST, 0, /^host shop.test is healthy/);
  const resolve = `${HOST}:443:${inUrl(lab.address(MANAGER))}`;
  await lab.exec(MANAGER, 'curl', '-kfsS', '--resolve', resolve, `https://${HOST}/`);
}

test('DNS, a taken port and a wrong routed port are named in turn', { skip }, async (t) => {
  await lab.occupy(WORKER, 443);
  await swarmctl(`service create -d --name shop --route ${HOST}:8000,hsts`, image('whoami'));
  await why(
    t,
    HOST,
    1,
    /DNS ERROR.*Listeners ERROR.*has 0 ready ERROR: shop.test has no A or AAAA/,
  );
  assert.match(await swarmctl('alert ls'), /entry-node-failed.*worker-1/);

  pointTo(WORKER);
  await runRemedy(await why(t, HOST, 1, /DNS ok/, /ERROR: entry node worker-1 .*443/));
  await why(t, HOST, 1, /Listeners ok/, /node worker-1 is not an entry node/);

  pointTo(MANAGER);
  const wrongPort = /not listening on 8000\/tcp; listening on 80\/tcp/;
  await why(t, 'shop', 1, /not serving/, wrongPort);
  await runRemedy(await why(t, 'https://Shop.TEST./cart?item=1', 1, wrongPort, /:80,hsts/));
  await becomesHealthy(t);
});

test('a service without replicas, and constraints that match no node', { skip }, async (t) => {
  await swarmctl('service scale shop=0');
  await runRemedy(await why(t, HOST, 1, /scaled to 0/));
  await becomesHealthy(t);
  await swarmctl('node update --label-add edge=1 manager');
  await swarmctl('route config --constraint-add node.labels.edge==1');
  await assert.rejects(swarmctl('node update --label-rm edge manager'), /last entry node/);
  // Without a route the label may go, and the route returns to no entry node.
  await swarmctl(`service update --route-rm ${HOST} shop`);
  await swarmctl('node update --label-rm edge manager');
  await swarmctl(`service update -d --route-add ${HOST}:80,hsts shop`);
  await runRemedy(await why(t, HOST, 1, /no node satisfies/));
  await runRemedy(await why(t, HOST, 1, /entry node worker-1/));
  await becomesHealthy(t);
});

test('a missing certificate fails the service, and not its update', { skip }, async (t) => {
  await why(t, 'shpo.test', 1, /no route for host shpo.test/, /Did you mean shop.test/);
  await swarmctl(
    'service update -d --force --update-failure-action rollback --route-add shop.example.com:80 shop',
  );
  await converges(async () =>
    assert.equal(await swarmctl('service inspect -f {{.UpdateStatus.State}} shop'), 'completed'),
  );
  await why(t, 'shop', 1, /not serving/, /shop.example.com: no certificate.*--acme-agree-terms/);
  await becomesHealthy(t);
});
