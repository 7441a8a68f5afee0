import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withSettledPorts } from '../../../../manager/admission/service/admit.ts';
import type { PortConfig } from '../../../../proto/gen/swarm/types.ts';
import { serviceSpec } from '../control-fixture.ts';

const specOf = (port: Partial<PortConfig>) =>
  serviceSpec('web', { endpoint: { ports: [{ targetPort: 80, publishedPort: 80, ...port }] } });

test('clients that do not know the PROXY protocol leave it as it is, and 0 removes it', () => {
  const versionAfter = (port: Partial<PortConfig>) =>
    withSettledPorts(specOf(port), specOf({ proxyProtocol: 2 })).endpoint?.ports[0]?.proxyProtocol;
  assert.equal(versionAfter({}), 2);
  assert.equal(versionAfter({ proxyProtocol: 1 }), 1);
  assert.equal(versionAfter({ proxyProtocol: 0 }), undefined);
});
