// Nodes below feature level 3 report no volumes, so the leader's policy cannot see them.

import type { FastifyRequest } from 'fastify';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import {
  containerMounts,
  contentOf,
  findStack,
  hasOlderNodes,
  judgeRollback,
  type ReadTx,
  refuseViolations,
  rollbackTarget,
  scopeOf,
  withStackLabel,
} from '../../../manager/index.ts';
import type { DeployStackRequest, RollbackStackRequest } from '../../../proto/gen/swarm/control.ts';
import type { ContainerSpec, ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { requireManager } from '../guards.ts';
import { restrictedAccess } from './access.ts';

interface Workload {
  readonly spec?: ServiceSpec | undefined;
  readonly preStart?: readonly ContainerSpec[];
  /** The spec whose privileges it may keep. */
  readonly held?: ServiceSpec | undefined;
}

/** Throws SWM_PERMISSION_DENIED for what only the nodes' own lists reveal. `what` follows "may not". */
export async function checkUnreportedVolumes(
  request: FastifyRequest,
  what: string,
  workloads: (tx: ReadTx) => readonly Workload[],
): Promise<void> {
  const access = restrictedAccess(request);
  if (!access) return;
  const manager = requireManager(access.node);
  const mounting = manager.readLocal((tx) =>
    hasOlderNodes(tx) ? workloads(tx).filter(mountsVolume) : [],
  );
  if (mounting.length === 0) return;
  const volumes = await access.engines.volumes(request);
  for (const { spec, preStart, held } of mounting) {
    if (!spec) continue;
    const violations = await manager.read((tx) => {
      const scope = scopeOf(tx, access.caller);
      const to = { kind: 'service' as const, spec, preStart };
      const from = held && { ...to, spec: held };
      const known = new Set(judgeRollback(scope, from, to));
      return judgeRollback({ ...scope, volumes }, from, to).filter((one) => !known.has(one));
    });
    refuseViolations(access.caller, what, violations);
  }
}

export function deployedWorkloads({ name, model }: DeployStackRequest): Workload[] {
  return (model?.services ?? []).map(({ spec, preStart }) => ({
    spec: spec && withStackLabel(spec, name),
    preStart,
  }));
}

export function restoredWorkloads(
  tx: ReadTx,
  { name, revision }: RollbackStackRequest,
): Workload[] {
  const stack = findStack(tx, name);
  if (!stack) return [];
  return contentOf(tx, rollbackTarget(stack, revision)).entries.map(({ service }) => {
    const [current] = tx.find('service', { name: service?.spec?.annotations?.name ?? '' });
    return { spec: service?.spec, held: current?.spec };
  });
}

function mountsVolume({ spec, preStart = [] }: Workload): boolean {
  return [...containersIn(spec?.task), ...preStart].some(
    (one) => containerMounts(one, spec?.annotations).length > 0,
  );
}
