// @needs image:rabbitmq

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { eventually } from '../../support/eventually.ts';
import { converges, image } from '../lab.ts';
import { restarting, testDisruptions } from '../programs/disruptions.ts';
import { HEALTH_TIMES, type Program, type ProgramStack, STACK } from '../programs/program-stack.ts';

const PERSISTENT = 2;
const REPLY_TIMEOUT_MS = 10_000;
const BROKER = '--url amqp://shop:secret@rabbitmq --heartbeat 5';
/** Copies each job to the queue `done`, and reconnects as a client library would. */
const CONSUMER = `while :; do
  amqp-consume ${BROKER} --queue jobs -- amqp-publish ${BROKER} --routing-key done
  sleep 1
done`;

/** The file sets no `hostname`, although RabbitMQ stores its queues under the host name. */
const RABBITMQ: Program = {
  images: ['rabbitmq'],
  stateful: ['rabbitmq'],
  compose: {
    services: {
      rabbitmq: {
        image: image('rabbitmq'),
        restart: 'unless-stopped',
        environment: { RABBITMQ_DEFAULT_USER: 'shop', RABBITMQ_DEFAULT_PASS: 'secret' },
        ports: ['5672:5672', '15672:15672'],
        volumes: ['data:/var/lib/rabbitmq'],
        healthcheck: {
          test: 'rabbitmq-diagnostics -q check_running',
          ...HEALTH_TIMES,
          // Each check starts an Erlang VM, which slows the server's start.
          start_interval: '5s',
        },
      },
      consumer: {
        image: image('rabbitmq'),
        restart: 'unless-stopped',
        command: ['sh', '-c', CONSUMER],
        depends_on: { rabbitmq: { condition: 'service_healthy' } },
      },
    },
    volumes: { data: {} },
  },
  setUp: (stack) => converges(() => declare(stack, 'orders')),
  async assertConnected(stack) {
    // An empty broker passes this check, so that the failure names the lost records.
    for (const queue of ['jobs', 'done']) await declare(stack, queue);
    const job = randomUUID();
    await publish(stack, 'jobs', job);
    await eventually(async () => {
      assert.ok((await peek(stack, 'done')).includes(job), 'the consumer does not reply');
    }, REPLY_TIMEOUT_MS);
  },
  write: (stack, record) => publish(stack, 'orders', record),
  read: (stack) => peek(stack, 'orders'),
};

testDisruptions(
  RABBITMQ,
  ['a restore from a backup', restore],
  ['a restart of the container', restartContainer],
);

function api(stack: ProgramStack, method: string, path: string, body: object): Promise<string> {
  const url = stack.url(15672, `/api/${path}`);
  return stack.curl('-u', 'shop:secret', '-X', method, '--json', JSON.stringify(body), url);
}

async function declare(stack: ProgramStack, queue: string): Promise<void> {
  await api(stack, 'PUT', `queues/%2F/${queue}`, { durable: true });
}

async function publish(stack: ProgramStack, queue: string, payload: string): Promise<void> {
  const response = await api(stack, 'POST', 'exchanges/%2F/amq.default/publish', {
    routing_key: queue,
    properties: { delivery_mode: PERSISTENT },
    payload,
    payload_encoding: 'string',
  });
  assert.deepEqual(JSON.parse(response), { routed: true }, `the queue ${queue} is gone`);
}

async function peek(stack: ProgramStack, queue: string): Promise<string[]> {
  const request = { count: 1000, ackmode: 'ack_requeue_true', encoding: 'auto' };
  const response = await api(stack, 'POST', `queues/%2F/${queue}/get`, request);
  return (JSON.parse(response) as { payload: string }[]).map(({ payload }) => payload);
}

async function restore(stack: ProgramStack): Promise<void> {
  const volume = `${STACK}_data`;
  const swarmctl = (line: string) => stack.swarmctl(...line.split(' '));
  stack.project.write('password', 'correct horse battery');
  stack.project.write('backups/.keep', '');
  await swarmctl(`backup target add local ${stack.project.path}/backups --password-file password`);
  const data = { 'x-backup': { target: 'local' }, 'x-snapshot': { max_pause: '1m' } };
  stack.project.compose({ ...RABBITMQ.compose, volumes: { data } });
  await swarmctl('stack deploy');
  await swarmctl(`backup run ${volume}`);
  await api(stack, 'DELETE', 'queues/%2F/orders', {});
  await swarmctl(`backup restore --yes ${volume}`);
}

async function restartContainer(stack: ProgramStack): Promise<void> {
  const { host, id } = await stack.container('rabbitmq');
  await restarting(stack, ['rabbitmq'], () => stack.lab.swarmctl(host, 'restart', id));
}
