// The file system of a node's state directory.

import type { Finding } from '../../../../common/api/health/findings.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import { DiskFault, NodeState } from '../../../../proto/gen/swarm/types.ts';
import { nodeRef } from '../describe.ts';

export const FREE_SPACE_ADVICE =
  '"swarmctl system df" on the node shows what uses the disk. Remove or scale down the service that fills it, or remove volumes and images.';
const REPAIR_ADVICE =
  'See "dmesg" on the node, then repair the disk and mount it read-write, or drain the node.';

type Text = Pick<Finding, 'summary' | 'advice'>;

const SUBJECT = 'the file system of the state directory';
const FAULTS: Partial<Record<DiskFault, Text>> = {
  [DiskFault.FULL]: { summary: `${SUBJECT} is full`, advice: FREE_SPACE_ADVICE },
  [DiskFault.NO_INODES]: {
    summary: `${SUBJECT} has no free inodes`,
    advice:
      'Remove the service, volume or images with many small files: "du --inodes /var/lib/swarm" on the node finds them.',
  },
  [DiskFault.READ_ONLY]: { summary: `${SUBJECT} is read-only`, advice: REPAIR_ADVICE },
};
const FAILING: Text = { summary: `${SUBJECT} fails or does not respond`, advice: REPAIR_ADVICE };

/** Undefined for a disk without a problem. */
export function diskProblem({
  diskFault,
  fullDiskPercent,
}: Pick<Node, 'diskFault' | 'fullDiskPercent'>): Omit<Finding, 'object'> | undefined {
  if (diskFault) {
    const details = ['new tasks fail on this node, and so do the writes of running ones'];
    return {
      kind: 'disk-unwritable',
      severity: 'error',
      details,
      ...(FAULTS[diskFault] ?? FAILING),
    };
  }
  if (fullDiskPercent === undefined) return undefined;
  return {
    kind: 'disk-nearly-full',
    severity: 'warning',
    summary: `${SUBJECT} is ${fullDiskPercent}% full`,
    details: ['that is its space or its inodes, whichever was higher when it passed the threshold'],
    advice: FREE_SPACE_ADVICE,
  };
}

/** A full disk is also nearly full, so that the released alert does not resolve when it gets worse. */
export function diskFindings(node: Node): Finding[] {
  if (node.status?.state === NodeState.DOWN) return [];
  const { diskFault, fullDiskPercent } = node;
  return [diskProblem({ diskFault }), diskProblem({ fullDiskPercent })].flatMap((problem) =>
    problem ? [{ ...problem, object: nodeRef(node) }] : [],
  );
}
