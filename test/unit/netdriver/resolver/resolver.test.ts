import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import packet from 'dns-packet';
import { systemClock } from '../../../../common/async/clock.ts';
import { systemRandom } from '../../../../common/base/random.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import { openSocket } from '../../../../netdriver/kernel/sockets/sockets.ts';
import { type Forwarder, withLength } from '../../../../netdriver/resolver/forwarder.ts';
import { RESOLVER_ADDRESS } from '../../../../netdriver/resolver/resolv-conf.ts';
import { Resolver } from '../../../../netdriver/resolver/resolver.ts';
import { eventually } from '../../../support/eventually.ts';

const QUESTIONS = 2_000;

test('a container that floods queries and reads no response is throttled', async () => {
  // The sockets of this process's own namespace, which needs no privileges.
  const kernel = {
    openSocket: (_: string, init: Parameters<typeof openSocket>[0]) => openSocket(init),
  } as unknown as ConstructorParameters<typeof Resolver>[0]['kernel'];
  let answered = 0;
  const forward = async () => {
    answered += 1;
    return { kind: 'answer', data: Buffer.alloc(60_000) };
  };
  const resolver = new Resolver(
    {
      kernel,
      clock: systemClock,
      random: systemRandom,
      logger: silentLogger,
      forwarder: { forward } as unknown as Forwarder,
    },
    {
      containerId: 'one',
      netns: '',
      view: { tables: () => [], upstreams: () => [], keepSingleLabels: false },
      idleMs: 200,
    },
  );
  const { tcpPort } = await resolver.start();
  const question = packet.encode({
    type: 'query',
    id: 1,
    questions: [{ type: 'A', name: 'example.test', class: 'IN' }],
  });
  const client = connect(tcpPort, RESOLVER_ADDRESS);
  client.on('error', () => {});
  client.pause();
  const questions = Buffer.concat(Array(QUESTIONS).fill(withLength(question)));
  client.write(questions);
  // Who reads nothing learns of the end when he writes. Much at a time: what still fits is activity.
  await eventually(() => {
    client.write(questions);
    assert.ok(client.destroyed || answered >= QUESTIONS);
  });
  client.destroy();
  resolver.stop();
  assert.ok(answered > 0 && answered < QUESTIONS, `${answered} answers, then ${client.errored}`);
});
