import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routedPortRemedy } from '../../../../manager/model/routes/port-remedy.ts';
import { Service } from '../../../../proto/gen/swarm/objects.ts';
import { ListenStatus } from '../../../../proto/gen/swarm/types.ts';

test('a booting RabbitMQ is not taken for a server on another port', () => {
  const routing = { routes: [{ host: 'mq.test', path: '/', port: 15672 }] };
  const service = Service.fromPartial({
    spec: { annotations: { name: 'mq' }, routing },
  });
  const adviceFor = (...unpublished: string[]) =>
    routedPortRemedy(service, 15672, ListenStatus.fromPartial({ unpublished }))?.advice;
  assert.equal(adviceFor('4369/tcp', '25672/tcp'), undefined);
  assert.match(adviceFor('4369/tcp', '8080/tcp') ?? '', /^If 8080/);
});
