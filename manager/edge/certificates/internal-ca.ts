import { ROUTES_FEATURE_LEVEL } from '../../../common/edge/routes/route.ts';
import type { KeyPair } from '../../../proto/gen/swarm/routes.ts';
import { requireLevel } from '../../admission/feature-gate.ts';
import { raiseRequiredLevel } from '../../model/nodes/cluster-level.ts';
import { INTERNAL_SOURCE } from '../../model/routes/certificates/schedule.ts';
import { patchRouteConfig, routeConfigOf } from '../../model/routes/config.ts';
import type { IssuerComponents } from './ports.ts';
import { storeLeaf } from './records.ts';

/** Creates the CA on first use. Concurrent callers all get the one that was stored first. */
export async function internalCa({
  store,
  clock,
  pki,
}: Pick<IssuerComponents, 'store' | 'clock' | 'pki'>): Promise<KeyPair> {
  const stored = store.view(routeConfigOf).internalCa;
  if (stored) return stored;
  const created = await pki.createRoot(clock.now());
  return store.update((tx) => {
    const first = routeConfigOf(tx).internalCa;
    if (first) return first;
    requireLevel(tx, { name: 'the internal CA', level: ROUTES_FEATURE_LEVEL, scope: 'managers' });
    raiseRequiredLevel(tx, ROUTES_FEATURE_LEVEL);
    patchRouteConfig(tx, { internalCa: created });
    return created;
  });
}

export async function issueInternal(
  components: IssuerComponents,
  host: string,
  signal: AbortSignal,
): Promise<void> {
  const { pki, clock } = components;
  signal.throwIfAborted();
  const pair = await pki.createLeaf(await internalCa(components), host, clock.now());
  signal.throwIfAborted();
  await storeLeaf(components, host, INTERNAL_SOURCE, pki.readLeaf(pair, host));
}
