// The file system of a node's state directory.

import type { Finding } from '../../../../common/api/health/findings.ts';
import { FREE_OWN_SPACE, freeSpaceAdvice } from '../../../../common/remedies/disk-space.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import { DiskFault, NodeState } from '../../../../proto/gen/swarm/types.ts';
import { nodeRef } from '../describe.ts';

/** Without `node`, for the node's own warning. */
export function fullDiskAdvice(node?: string): string {
  return `${node ? freeSpaceAdvice(node) : FREE_OWN_SPACE} Remove or scale down the service that fills the disk, or remove volumes; "swarmctl container prune" on the node removes its finished tasks.`;
}

const REPAIR_ADVICE =
  'See "dmesg" on the node, then repair the disk and mount it read-write, or drain the node.';

type Text = Pick<Finding, 'summary'> & Partial<Pick<Finding, 'advice'>>;

const SUBJECT = 'the file system of the state directory';
const FAULTS: Partial<Record<DiskFault, Text>> = {
  [DiskFault.FULL]: { summary: `${SUBJECT} is full` },
  [DiskFault.NO_INODES]: {
    summary: `${SUBJECT} has no free inodes`,
    advice:
      'Remove the service, volume or images with many small files: "du --inodes /var/lib/swarm" on the node finds them.',
  },
  [DiskFault.READ_ONLY]: { summary: `${SUBJECT} is read-only`, advice: REPAIR_ADVICE },
};
const FAILING: Text = { summary: `${SUBJECT} fails or does not respond`, advice: REPAIR_ADVICE };

/** Undefined for a disk without a problem. */
export function diskProblem(
  { diskFault, fullDiskPercent }: Pick<Node, 'diskFault' | 'fullDiskPercent'>,
  node?: string,
): Omit<Finding, 'object'> | undefined {
  if (diskFault) {
    const details = ['new tasks fail on this node, and so do the writes of running ones'];
    return {
      kind: 'disk-unwritable',
      severity: 'error',
      details,
      advice: fullDiskAdvice(node),
      ...(FAULTS[diskFault] ?? FAILING),
    };
  }
  if (fullDiskPercent === undefined) return undefined;
  return {
    kind: 'disk-nearly-full',
    severity: 'warning',
    summary: `${SUBJECT} is ${fullDiskPercent}% full`,
    details: ['that is its space or its inodes, whichever was higher when it passed the threshold'],
    advice: fullDiskAdvice(node),
  };
}

/** A full disk is also nearly full, so that the released alert does not resolve when it gets worse. */
export function diskFindings(node: Node): Finding[] {
  if (node.status?.state === NodeState.DOWN) return [];
  const { diskFault, fullDiskPercent } = node;
  const object = nodeRef(node);
  return [
    diskProblem({ diskFault }, object.name),
    diskProblem({ fullDiskPercent }, object.name),
  ].flatMap((problem) => (problem ? [{ ...problem, object }] : []));
}
