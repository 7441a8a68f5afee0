import { abbreviate } from '../../../../common/base/abbreviate.ts';
import { FINDING_LIMITS } from '../../../../common/limits/findings.ts';
import type { HeartbeatRequest } from '../../../../proto/gen/swarm/dispatcher.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import { supportsLevel } from '../../../model/nodes/cluster-level.ts';
import { DISK_FULL_PERCENT, DISK_RECOVERED_PERCENT } from '../../../model/thresholds.ts';
import type { ReadTx } from '../../../store/types.ts';

const PERCENT_LEVEL = 2;
const FAULT_LEVEL = 4;

type Report = Partial<Pick<HeartbeatRequest, 'diskUsedPercent' | 'diskFault' | 'raftFailure'>>;

/**
 * The node, if the state of its storage changed. Every heartbeat repeats it, so a downgrade loses
 * nothing and the required feature level stays.
 */
export function withDiskState(tx: ReadTx, node: Node, report: Report): Node | undefined {
  // The first heartbeat of a daemon has no sample yet.
  const isSampled = report.diskUsedPercent !== undefined || Boolean(report.diskFault);
  const diskFault = isSampled ? report.diskFault || undefined : node.diskFault;
  const fullDiskPercent = percentToStore(node, report.diskUsedPercent);
  const raftFailure =
    abbreviate(report.raftFailure ?? '', FINDING_LIMITS.raftFailure.max) || undefined;
  const percent =
    fullDiskPercent !== node.fullDiskPercent && supportsLevel(tx, PERCENT_LEVEL)
      ? { fullDiskPercent }
      : undefined;
  const hasFaultChanged = diskFault !== node.diskFault || raftFailure !== node.raftFailure;
  const isCleared = !diskFault && !raftFailure;
  const faults =
    hasFaultChanged && (isCleared || supportsLevel(tx, FAULT_LEVEL))
      ? { diskFault, raftFailure }
      : undefined;
  return percent || faults ? { ...node, ...percent, ...faults } : undefined;
}

/** The usage at which the disk became nearly full: following it would be a write per percent. */
function percentToStore(
  { fullDiskPercent }: Node,
  percent: number | undefined,
): number | undefined {
  if (percent === undefined) return fullDiskPercent;
  if (fullDiskPercent !== undefined)
    return percent >= DISK_RECOVERED_PERCENT ? fullDiskPercent : undefined;
  return percent >= DISK_FULL_PERCENT ? Math.min(percent, 100) : undefined;
}
