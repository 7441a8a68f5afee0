import type { Finding } from '../../../../common/api/health/findings.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import { humanSize } from '../../../../common/formats/units.ts';
import {
  VolumeMove_Phase as Phase,
  type Service,
  type VolumeMove,
} from '../../../../proto/gen/swarm/objects.ts';
import { byLastWrite } from '../../../model/meta.ts';
import { nodeName } from '../../../model/nodes/node-name.ts';
import { claimId } from '../../../model/volumes/claims.ts';
import { volumeMounts } from '../../../model/volumes/local-volumes.ts';
import { isActive, phaseName } from '../../../model/volumes/moves.ts';
import type { Context } from '../context.ts';
import { serviceRef, timestamp } from '../describe.ts';

/** A failed move leaves the data where it was, so it is news only for a while. */
const FAILURE_SHOWN_MS = 60 * 60_000;

/** The moves of the service's volumes that are under way, or failed recently. */
export function moveFindings(context: Context, service: Service): Finding[] {
  const { tx } = context;
  if (volumeMounts(service.spec?.task).length === 0) return [];
  const { name } = serviceRef(service);
  const isOwn = ({ fromNodeId, meta, volumes: [volume = ''] }: VolumeMove) => {
    const claim = tx.get('claim', claimId(fromNodeId, volume));
    // A move that ended before the volume was created was of an earlier one with its name.
    const isEarlier = Number(meta?.updatedAt) < Number(claim?.meta?.createdAt);
    return !isEarlier && claim?.owners.some((owner) => owner.service === name);
  };
  const moves = [...tx.all('move')].filter(isOwn).sort(byLastWrite);
  const bySource = groupBy(moves, ({ fromNodeId, volumes }) => `${fromNodeId}/${volumes[0]}`);
  return [...bySource].flatMap(([about, attempts]) => {
    const last = attempts.at(-1);
    const finding = last && moveFinding(context, service, last);
    return finding ? { ...finding, about } : [];
  });
}

function moveFinding(
  { tx, now }: Context,
  service: Service,
  move: VolumeMove,
): Finding | undefined {
  const object = serviceRef(service);
  const [from, to] = [nodeName(tx, move.fromNodeId), nodeName(tx, move.toNodeId)];
  const what = `volume ${move.volumes.join(', ')} from ${from} to ${to}`;
  if (isActive(move)) {
    const { bytes = 0, totalBytes = 0 } = move.progress ?? {};
    return {
      kind: 'volume-moving',
      severity: 'info',
      object,
      since: timestamp(move.meta?.createdAt?.getTime()),
      summary: `moving ${what}: ${phaseName(move)}`,
      details:
        totalBytes > 0 ? [`${humanSize(bytes)} of ${humanSize(totalBytes)} in this pass`] : [],
      advice: '"swarmctl volume moves" shows the progress.',
    };
  }
  const endedAt = move.meta?.updatedAt?.getTime() ?? 0;
  if (move.phase !== Phase.FAILED || now - endedAt >= FAILURE_SHOWN_MS) return undefined;
  return {
    kind: 'volume-move-failed',
    severity: 'warning',
    object,
    since: timestamp(endedAt),
    summary: `the move of ${what} failed`,
    details: move.error.split('\n'),
    advice: `The data is still on ${from}. Fix the cause and repeat the move.`,
  };
}
