import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRootCa } from '../../../../../manager/access/ca/pki/root-ca.ts';
import { createCertificateRequest } from '../../../../../manager/access/ca/pki/x509.ts';
import { isPastGrace } from '../../../../../manager/access/ca/signing/expired-certificate.ts';
import { certificateFinding } from '../../../../../manager/health/findings/certificate-findings.ts';
import type { Context } from '../../../../../manager/health/findings/context.ts';
import { Node } from '../../../../../proto/gen/swarm/objects.ts';
import { NodeRole, NodeState } from '../../../../../proto/gen/swarm/types.ts';

test("a disconnected node's invalid certificate is named, with the remedy that applies", async () => {
  const now = Date.UTC(2030, 0);
  const root = await createRootCa(now);
  const { csrPem } = await createCertificateRequest();
  const identity = { nodeId: 'n', role: NodeRole.WORKER, clusterId: 'c' };
  for (const [issued, state, since, expected] of [
    [2030, NodeState.DOWN, 2030, /^$/],
    [2027, NodeState.READY, 2027, /^$/],
    [2031, NodeState.DOWN, 2030, /not valid before 2030-12-31.* renews it/],
    [2000, NodeState.DOWN, 2030, /has expired .* renews it/],
    [2000, NodeState.DOWN, 2029, /has expired .*leave --force/],
    [2027, NodeState.DOWN, 2030, /has expired .*leave --force/],
  ] as const) {
    const pem = await root.issue({ csrPem, identity, validityMs: 1e6, now: Date.UTC(issued, 0) });
    const node = Node.fromPartial({
      description: {},
      certificate: { certificate: Buffer.from(pem) },
      status: { state, since: new Date(Date.UTC(since, 0)) },
    });
    const finding = certificateFinding({ now } as Context, node);
    const text = finding ? `${finding.summary} ${finding.advice}` : '';
    assert.match(text, expected);
    assert.equal(isPastGrace(pem, node, now), text.includes('leave'));
  }
});
