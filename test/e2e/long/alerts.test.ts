// @covers manager/health/alerts swarmctl/commands/alerts.ts

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { converges, image, Lab, noLab } from '../lab.ts';
import { startWebhookReceiver, type WebhookReceiver } from '../webhook-receiver.ts';

/** Webhooks, cluster events and cluster metrics with three managers, across a failover. */
const skip = noLab;
let lab: Lab;
let survivor: { host: string; receiver: WebhookReceiver };

before(async () => {
  if (!skip) lab = await Lab.up({ managers: 3, workers: 0 });
});
after(async () => {
  await lab?.down();
});

const metricsOf = (host: string) =>
  lab.exec(host, 'curl', '-sS', '--unix-socket', '/run/swarm/swarmd.sock', 'http://d/metrics');

test('an alert starts once and ends once, although the leader is killed between', {
  skip,
}, async (t) => {
  const leader = await lab.leader('manager-1');
  const host = lab.hosts.find((each) => each !== leader)!;
  const swarmctl = (...args: string[]) => lab.swarmctl(host, ...args);
  const receiver = await startWebhookReceiver(lab, host);
  survivor = { host, receiver };
  const receives = (name: string, ...expected: string[]) =>
    converges(async () => assert.deepEqual(await receiver.alertsOf(name), expected));

  await swarmctl('webhook', 'create', 'ops', `${receiver.url}/canary`);
  await converges(() => swarmctl('webhook', 'test', 'ops'));
  await metricsOf(leader);
  const create = ['service', 'create', '-d', '--constraint', `node.hostname==${host}`];
  await swarmctl(
    ...create,
    '--name',
    'job',
    '--mode',
    'replicated-job',
    '--restart-condition',
    'none',
    image('busybox'),
    'false',
  );
  await swarmctl(...create, '--name', 'crash', '--restart-delay', '3s', image('busybox'), 'false');
  await receives('job', 'firing job-failed');
  // The receiver has it; the failover repeats nothing once the store says so too.
  await converges(async () => assert.match(await swarmctl('webhook', 'ls'), / 0 +succeeded/));
  await converges(async () =>
    assert.match(
      await metricsOf(leader),
      /^swarm_service_restarts_total\{service="crash".* [1-9]/m,
    ),
  );
  assert.match(await metricsOf(leader), /^swarm_ca_expiry_timestamp_seconds \d{10}$/m);
  assert.match(await metricsOf(host), /^swarm_node_certificate_expiry_timestamp_seconds \d{10}/m);
  assert.doesNotMatch(await metricsOf(host), /^swarm_job_failed/m);
  const events = ['events', '--since', '1', '--until', '0s'];
  const failures = await lab.swarmctl(leader, ...events, '-f', 'type=task', '-f', 'service=job');
  assert.match(failures, /^\S+ task fail .*exitCode=1.*service\.name=job\)$/);
  assert.match((await lab.docker(leader, events)).stdout, / task fail /);

  await lab.verb('kill', leader);
  await converges(async () =>
    assert.match(await swarmctl(...events, '-f', 'type=node'), /state\.new=down/),
  );
  await receives(leader, 'firing node-down');
  await receives('crash', 'firing crash-loop');
  const [alerts, webhooks] = [await swarmctl('alert', 'ls'), await swarmctl('webhook', 'ls')];
  t.diagnostic(`\n${alerts}\n${webhooks}`);
  assert.match(alerts, /job-failed +service job +firing/);
  assert.doesNotMatch(webhooks, /canary/);

  await lab.verb('restart', leader);
  await swarmctl('service', 'update', '-d', '--args', 'true', 'job');
  await receives('job', 'firing job-failed', 'resolved job-failed');
  await receives(leader, 'firing node-down', 'resolved node-down');
  await swarmctl('webhook', 'rm', 'ops');
  await converges(async () => assert.doesNotMatch(await swarmctl('alert', 'ls'), /firing/));
});

test('the last manager reports the lost quorum, and its recovery', { skip }, async () => {
  const { host, receiver } = survivor;
  const receives = (...expected: string[]) =>
    converges(async () => {
      const alerts = await receiver.alertsOf(host);
      assert.deepEqual(
        alerts.filter((alert) => alert.endsWith('quorum-lost')),
        expected,
      );
    });
  await lab.swarmctl(host, 'webhook', 'create', 'pager', receiver.url);
  for (const other of lab.hosts) if (other !== host) await lab.verb('poweroff', other);
  await receives('firing quorum-lost');
  assert.match(await lab.swarmctl(host, 'alert', 'ls'), /quorum-lost +node \S+ +firing/);
  await lab.swarmctl(host, 'init', '--force-new-cluster', '--advertise-addr', lab.address(host));
  await receives('firing quorum-lost', 'resolved quorum-lost');
});
