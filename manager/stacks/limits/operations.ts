import { ANY_DOMAIN } from '../../../common/api/stacks/limits.ts';
import { invalid, SwarmError } from '../../../common/base/errors.ts';
import { normalizeHost } from '../../../common/edge/routes/address.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import { mergeRanges } from '../../../common/net/port-ranges.ts';
import type { Empty } from '../../../proto/gen/swarm/control.ts';
import type {
  RemoveStackLimitsRequest,
  SetStackLimitsRequest,
  StackLimitsSpec,
} from '../../../proto/gen/swarm/stack_limits.ts';
import { Annotations } from '../../../proto/gen/swarm/types.ts';
import { admitFeatures } from '../../admission/feature-gate.ts';
import { validateFileName } from '../../admission/names.ts';
import { type ControlContext, writeOnce } from '../../admission/write.ts';

/** Changes the given limits of a stack, which need not exist. Its services stay as they are. */
export async function setStackLimits(
  context: ControlContext,
  request: SetStackLimitsRequest,
): Promise<Empty> {
  const id = validateFileName(Annotations.fromPartial({ name: request.stack }));
  checkLimit(CLUSTER_LIMITS.stackPortRanges, 'Ports', request.spec?.ports?.ranges.length ?? 0);
  checkLimit(ROUTE_LIMITS.domains, 'Domains', request.spec?.domains?.names.length ?? 0);
  await writeOnce(context, (tx) => {
    const before = tx.get('stackLimits', id);
    const after = { ...before, id, spec: changedSpec(before?.spec, request) };
    if (Object.values(after.spec).every((limit) => limit === undefined)) {
      if (before) tx.remove('stackLimits', id);
      return id;
    }
    if (!before) checkLimit(CLUSTER_LIMITS.limitedStacks, 'Stacks', tx.count('stackLimits') + 1);
    admitFeatures(tx, 'stackLimits', { before, after });
    tx[before ? 'update' : 'create']('stackLimits', after);
    return id;
  });
  return {};
}

/** Throws SWM_NOT_FOUND. */
export async function removeStackLimits(
  context: ControlContext,
  { stack }: RemoveStackLimitsRequest,
): Promise<Empty> {
  await writeOnce(context, (tx) => {
    if (!tx.get('stackLimits', stack))
      throw new SwarmError('SWM_NOT_FOUND', `stack ${stack} has no limits`);
    tx.remove('stackLimits', stack);
    return stack;
  });
  return {};
}

function changedSpec(
  stored: StackLimitsSpec | undefined,
  { spec, cleared }: SetStackLimitsRequest,
): StackLimitsSpec {
  const field = <K extends keyof StackLimitsSpec>(key: K): StackLimitsSpec[K] | undefined =>
    cleared.includes(key) ? undefined : (spec?.[key] ?? stored?.[key]);
  const ports = field('ports');
  const names = [...new Set(field('domains')?.names.map(normalizeDomain))].sort();
  return {
    replicas: field('replicas'),
    nanoCpus: field('nanoCpus'),
    memoryBytes: field('memoryBytes'),
    ports: ports && { ranges: mergeRanges(ports.ranges) },
    domains: names.length > 0 ? { names } : undefined,
  };
}

function normalizeDomain(text: string): string {
  if (text === ANY_DOMAIN) return text;
  const domain = normalizeHost(text);
  if (!domain.startsWith('*')) return domain;
  throw invalid(
    `domain ${domain} is a wildcard`,
    `Write ${domain.slice(2)}: a domain covers its subdomains.`,
  );
}
