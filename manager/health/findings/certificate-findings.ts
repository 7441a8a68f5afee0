import type { Finding } from '../../../common/api/health/findings.ts';
import type { Node } from '../../../proto/gen/swarm/objects.ts';
import { NodeRole, NodeState } from '../../../proto/gen/swarm/types.ts';
import { invalidityAt, isValidAt, validityOf } from '../../access/ca/pki/clock-skew.ts';
import { anchorValidity } from '../../access/ca/pki/trust-anchors.ts';
import { isPastGrace } from '../../access/ca/signing/expired-certificate.ts';
import type { Context } from './context.ts';
import { nodeRef, SWARM, timestamp } from './describe.ts';

/** A root CA certificate that is not valid by this manager's clock. */
export function rootFindings({ tx, now }: Context): Finding[] {
  const [cluster] = tx.all('cluster');
  const pem = cluster?.rootCa?.caCert.toString() ?? '';
  const problem = problemOf(pem, now);
  if (!problem) return [];
  const isTrusted = isValidAt(anchorValidity(pem), now);
  const effect = isTrusted
    ? 'nodes before 0.3.0 and TLS clients cannot connect'
    : 'no node can connect';
  const remedy = isTrusted ? 'run' : "set the nodes' clocks to within its validity, and run";
  return [
    {
      kind: 'root-ca-invalid',
      severity: isTrusted ? 'warning' : 'error',
      object: SWARM,
      summary: `the root CA certificate ${problem}: ${effect}`,
      details: [`this manager's clock shows ${timestamp(now)}`],
      advice: `If the clock is wrong, correct it. Otherwise ${remedy} "swarmctl ca --rotate".`,
    },
  ];
}

/** A node that is not connected, and whose certificate this manager would reject. */
export function certificateFinding({ now }: Context, node: Node): Finding | undefined {
  if (node.status?.state === NodeState.READY) return undefined;
  const pem = node.certificate?.certificate.toString() ?? '';
  const problem = problemOf(pem, now);
  if (!problem) return undefined;
  const remedy =
    node.role === NodeRole.WORKER && isPastGrace(pem, node, now)
      ? 'it is too late to renew: run "swarmctl leave --force" on the node, and join again'
      : 'the running node renews it within a minute; "swarmctl info" there shows why not';
  return {
    kind: 'certificate-invalid',
    severity: 'error',
    object: nodeRef(node),
    summary: `the node's certificate ${problem}`,
    details: [`this manager's clock shows ${timestamp(now)}`],
    advice: `Check the clocks of the node and the managers. If they are right, ${remedy}.`,
  };
}

function problemOf(pem: string, now: number): string {
  try {
    return invalidityAt(validityOf(pem), now);
  } catch {
    // The record has no certificate.
    return '';
  }
}
