import type { StoreChange } from '../../../manager/index.ts';
import { runPhaseName, runTypeName } from '../convert/data/backups.ts';
import type { ApiEvent } from './event-hub.ts';

/** An event for each phase of a run. Every role reads events, so the error stays in the run. */
export function backupEvents(change: StoreChange & { kind: 'backupRun' }, now: number): ApiEvent[] {
  const { id, meta, phase, target, type, volumes } = change.object;
  if (change.type === 'remove' || (change.type === 'update' && change.old.phase === phase))
    return [];
  const names = volumes.map(({ name }) => name).join(',');
  return [
    {
      type: 'backup',
      action: runPhaseName(phase),
      id,
      attributes: { type: runTypeName(type), target, ...(names && { volumes: names }) },
      scope: 'swarm',
      timeMs: meta?.updatedAt?.getTime() ?? now,
    },
  ];
}
