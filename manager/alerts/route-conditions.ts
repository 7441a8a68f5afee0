// The alert conditions of hosts, entry nodes and routed services.
import type { Node, Service } from '../../proto/gen/swarm/objects.ts';
import type { Context } from '../findings/context.ts';
import {
  entryNodeFinding,
  hostCertificateFinding,
  routeFindings,
} from '../findings/routes/route-findings.ts';
import { certificateStatus } from '../model/routes/certificate-status.ts';
import type { Serving } from '../model/serving.ts';
import type { ReadTx } from '../store/types.ts';
import { after, type Found, type IsFiring, NOT_SERVING_MS, SLOT_STARTING_MS } from './condition.ts';

const ENTRY_NODE_MS = 30_000;
/** Covers a brief outage of the CA. */
const CERTIFICATE_FAILED_MS = 2 * 60_000;
const EXPIRY_CHECK_MIN_MS = 1_000;
/** Also bounds the delay after a step of the wall clock. */
const EXPIRY_CHECK_MAX_MS = 10 * 60_000;
/** The share of a certificate's remaining time by which its alert may be late. */
const EXPIRY_CHECK_RATIO = 0.05;

export function entryNodeFailed(tx: ReadTx, node: Node): Found | undefined {
  const finding = entryNodeFinding(tx, node);
  // It also ends with the last route, which does not touch the node.
  return (
    finding && {
      kind: 'entry-node-failed',
      summary: finding.summary,
      causes: after(ENTRY_NODE_MS),
      expires: true,
    }
  );
}

export function certificateConditions(
  tx: ReadTx,
  host: string,
  now: number,
  isFiring: IsFiring,
): Found[] {
  const certificate = certificateStatus(tx, host, new Date(now));
  if (!certificate) return [];
  const { State, TLS, Message } = certificate;
  const finding = hostCertificateFinding(tx, certificate, { type: 'host', id: host, name: host });
  const summary = finding?.summary ?? Message;
  const found: Found[] = [];
  // A retry is no recovery.
  const isUnresolved =
    TLS === 'acme' && (State !== 'valid' || tx.get('certificate', host)?.failure);
  if (State === 'failing' || (isFiring('certificate-failed') && isUnresolved)) {
    found.push({
      kind: 'certificate-failed',
      summary,
      causes: after(CERTIFICATE_FAILED_MS),
      expires: true,
    });
  }
  if (State === 'expiring' || State === 'expired') {
    found.push({ kind: 'certificate-expiring', summary, causes: after(0) });
  }
  return found;
}

/** When to look at a host's certificate again: it ages without a change in the store. */
export function expiryCheckMs(tx: ReadTx, host: string, now: number): number {
  const notAfter = certificateStatus(tx, host, new Date(now))?.NotAfter;
  if (!notAfter) return Infinity;
  const ms = Math.abs(Date.parse(notAfter) - now) * EXPIRY_CHECK_RATIO;
  return Math.min(Math.max(ms, EXPIRY_CHECK_MIN_MS), EXPIRY_CHECK_MAX_MS);
}

/** While other entry nodes serve, a failed one raises its own alert, and not one for every service. */
export function routeNotServing(
  context: Context,
  service: Service,
  serving: Serving,
): Found | undefined {
  const stops = routeFindings(context, service, serving).filter(
    (one) => one.serving === false && one.kind !== 'entry-node-failed',
  );
  const cause = stops.find(({ severity }) => severity === 'error') ?? stops[0];
  if (!cause) return undefined;
  return {
    kind: 'not-serving',
    summary: `a route does not answer: ${cause.summary}`,
    causes: after(cause.severity === 'error' ? NOT_SERVING_MS : SLOT_STARTING_MS),
    expires: true,
  };
}
