import { ROUTE_LIFETIMES_FEATURE_LEVEL } from '../../common/routes/route.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import type { LiteralLabels } from '../../proto/gen/swarm/specs.ts';
import { raiseRequiredLevel } from '../model/cluster-level.ts';
import type { WriteTx } from '../store/types.ts';

/** Notes which labels the file of a `docker stack deploy` spelled out, so that the next one can drop them. */
export function recordLiteralLabels(
  tx: WriteTx,
  written: Service,
  sent: LiteralLabels | undefined,
): Service {
  const stored = sent && tx.get('service', written.id);
  if (!stored?.stackStamp) return written;
  const literalLabels = sent?.ids.length ? sent : undefined;
  if (literalLabels) raiseRequiredLevel(tx, ROUTE_LIFETIMES_FEATURE_LEVEL);
  const service = { ...stored, stackStamp: { ...stored.stackStamp, literalLabels } };
  tx.update('service', service);
  return service;
}
