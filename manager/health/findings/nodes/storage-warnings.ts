// The findings about storage, as warnings of `GET /info`.

import type { Finding } from '../../../../common/api/health/findings.ts';
import { capitalize } from '../../../../common/base/text.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import { DISK_FULL_PERCENT } from '../../../model/thresholds.ts';
import type { Context } from '../context.ts';
import { diskFindings, diskProblem } from './disk-findings.ts';
import { storageFinding } from './manager-findings.ts';

/** From the node's own sample, so that it needs no manager. */
export function ownDiskWarnings({
  diskFault,
  diskUsedPercent = 0,
}: Pick<Node, 'diskFault'> & { readonly diskUsedPercent?: number }): string[] {
  const fullDiskPercent = diskUsedPercent >= DISK_FULL_PERCENT ? diskUsedPercent : undefined;
  const problem = diskProblem({ diskFault, fullDiskPercent });
  return problem ? [sentence(problem)] : [];
}

/** This manager's store, and the disks of the other nodes. */
export function storageWarnings(context: Pick<Context, 'tx' | 'raft'>, selfId: string): string[] {
  const store = storageFinding(context);
  const others = [...context.tx.all('node')]
    .filter(({ id }) => id !== selfId)
    .flatMap((node) => diskFindings(node).slice(0, 1))
    .map(({ object, summary }) => `Node ${object.name}: ${summary}.`);
  return store ? [sentence(store), ...others] : others;
}

function sentence({ summary, advice }: Pick<Finding, 'summary' | 'advice'>): string {
  return `${capitalize(summary)}. ${advice}`;
}
