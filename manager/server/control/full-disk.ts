// The operations that a leader with a full disk still runs.

import { SwarmError } from '../../../common/base/errors.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../proto/gen/swarm/control.ts';
import type { ReserveUse } from '../../consensus/index.ts';
import { replicasOf } from '../../model/specs/modes.ts';
import type { ReadTx, Store } from '../../store/types.ts';
import { type ControlApi, controlVia } from '../operations.ts';
import type { OperationName, Request } from '../policies.ts';

const READS: readonly OperationName[] = [
  'planService',
  'serviceMetrics',
  'awaitRoutes',
  'probeSite',
];

/** These free space, stop a writer, move work away or withdraw access. */
const REMOVALS: readonly OperationName[] = [
  'removeService',
  'stopService',
  'removeStack',
  'removeNetwork',
  'removeSecret',
  'removeConfig',
  'removeNode',
  'removeUser',
  'removeWebhook',
  'removeBackupTarget',
  'revokeCredential',
  'updateNode',
  'drainNode',
  'moveVolume',
  'cancelVolumeMove',
  'cancelPromotion',
  'cancelBackupRun',
  'startRemoval',
  'releaseVolume',
  'releaseStackVolume',
  'renewVolumeHold',
  'releaseVolumeHold',
];

export interface FullDiskComponents {
  readonly store: Pick<Store, 'view'>;
  readonly guard: { readonly reserveUse: ReserveUse | undefined; onRemoval(): void };
}

export function refusingOnFullDisk(
  leader: ControlApi,
  { store, guard }: FullDiskComponents,
): ControlApi {
  const use = guard.reserveUse;
  if (!use) return leader;
  return controlVia(async (name, request, origin) => {
    if (READS.includes(name)) return leader[name](request, origin);
    const isRemoval =
      REMOVALS.includes(name) ||
      (name === 'updateService' && store.view((tx) => scalesDown(tx, request)));
    if (!isRemoval) throw refusal(use);
    const response = await leader[name](request, origin);
    guard.onRemoval();
    return response;
  });
}

/** True for an unchanged count of 0, so that the request can be repeated. */
function scalesDown(tx: ReadTx, { serviceId, spec, rollback }: Request<'updateService'>): boolean {
  const [before, after] = [tx.get('service', serviceId)?.spec, spec].map(replicasOf);
  if (rollback !== Rollback.NONE || before === undefined || after === undefined) return false;
  return after < before || after === 0;
}

function refusal({ cause }: ReserveUse): SwarmError {
  return new SwarmError(
    'SWM_RESOURCE_EXHAUSTED',
    `The leader's disk is full, so it accepts only removals: ${cause}`,
    {
      hint: 'Free up disk space: "service rm", "stack rm", scaling down, "volume rm" and "swarmctl --cluster system prune" still work. Writes resume by themselves.',
    },
  );
}
