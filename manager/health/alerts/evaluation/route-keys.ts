import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import { type Key, keysFor } from '../../../controller/controller.ts';
import { isDown } from '../../../model/nodes/nodes.ts';
import { certificateStatus } from '../../../model/routes/certificates/status.ts';
import { isEntryNode } from '../../../model/routes/config.ts';
import { entryError } from '../../../model/routes/entry-status.ts';
import { changedHosts, routedHosts } from '../../../model/routes/hosts.ts';
import type { ReadTx, StoreChange } from '../../../store/types.ts';

const EXPIRY_CHECK_MIN_MS = 1_000;
/** Also bounds the delay after a step of the wall clock. */
const EXPIRY_CHECK_MAX_MS = 10 * 60_000;
/** The share of a certificate's remaining time by which its alert may be late. */
const EXPIRY_CHECK_RATIO = 0.05;

/** The hosts and entry nodes whose alerts a change may affect. A host passes it on to its services. */
export function routeKeysOf(change: StoreChange, tx: ReadTx): Key[] {
  const affectsAll = change.kind === 'routeConfig' || losesLastEntryNode(change, tx);
  const hosts = affectsAll
    ? [...routedHosts(tx)]
    : [...changedHosts(change), ...reportedHosts(change)];
  const keys = hosts.map(hostKey);
  const isNewlyRouted =
    change.kind === 'service' && !(change.type === 'update' && change.old.spec?.routing);
  if (hosts.length === 0 || !(affectsAll || isNewlyRouted)) return keys;
  return [...keys, ...keysFor('node', [...tx.all('node')].filter(entryError))];
}

/** A host is not stored, but it is the ID of its certificate. */
export function hostKey(host: string): Key {
  return { kind: 'certificate', id: host };
}

/** The hosts of the routes that an entry node refuses, or sees failing. */
function reportedHosts(change: StoreChange): string[] {
  if (change.kind !== 'node') return [];
  const nodes = change.type === 'update' ? [change.object, change.old] : [change.object];
  return nodes
    .flatMap((node) => [
      ...(node.refusedRoutes?.routes ?? []),
      ...(node.failingRoutes?.routes ?? []),
    ])
    .map(({ name }) => name.replace(/\/.*/, ''));
}

function losesLastEntryNode(change: StoreChange, tx: ReadTx): boolean {
  if (change.kind !== 'node' || change.type === 'create') return false;
  const serves = (node: Node) => !isDown(node) && !entryError(node) && isEntryNode(tx, node);
  const isLost = change.type === 'remove' || (serves(change.old) && !serves(change.object));
  return isLost && ![...tx.all('node')].some(serves);
}

/** When to look at a host's certificate again: it ages without a change in the store. */
export function expiryCheckMs(tx: ReadTx, host: string, now: number): number {
  const notAfter = certificateStatus(tx, host, new Date(now))?.NotAfter;
  if (!notAfter) return Infinity;
  const ms = Math.abs(Date.parse(notAfter) - now) * EXPIRY_CHECK_RATIO;
  return Math.min(Math.max(ms, EXPIRY_CHECK_MIN_MS), EXPIRY_CHECK_MAX_MS);
}
