import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectedServer } from '../../../../../worker/engine/container/health/expected-server.ts';

type Record = Parameters<typeof expectedServer>[0];

const [TCP, UDP] = [0, 1];
const record = (exposed: readonly string[], ports?: readonly object[]) =>
  ({
    config: { ExposedPorts: Object.fromEntries(exposed.map((spec) => [spec, {}])) },
    taskEndpoints: ports ? [{ service: { ingressPorts: ports } }] : [{}],
  }) as unknown as Record;

test('a task is waited for at its published ports, or for a moment at those of its image', () => {
  const published = [
    { protocol: TCP, targetPort: 80 },
    { protocol: UDP, targetPort: 53 },
  ];
  assert.deepEqual(expectedServer(record(['8080/tcp'], published)), {
    ports: [80],
    timeoutMs: 10_000,
  });
  assert.deepEqual(expectedServer(record(['8080/tcp', '53/udp'], [])), {
    ports: [8080],
    timeoutMs: 2_000,
  });
});

test('nobody waits for what serves by UDP alone, names no port, or is behind no balancer', () => {
  const nobody = [record(['53/udp'], [{ protocol: UDP, targetPort: 53 }]), record([], [])];
  for (const one of [...nobody, record(['80/tcp'])]) assert.equal(expectedServer(one), undefined);
});
