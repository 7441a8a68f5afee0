import {
  ANY_DOMAIN,
  type StackLimitsObject,
  UNLIMITED,
} from '../../../../common/api/stacks/limits.ts';
import { TimeSlices } from '../../../../common/async/time-slices.ts';
import { invalid } from '../../../../common/base/errors.ts';
import type { JsonReader } from '../../../../common/formats/json/reader.ts';
import { parsePortRange } from '../../../../common/net/port-ranges.ts';
import { limitsReport } from '../../../../manager/index.ts';
import type { SetStackLimitsRequest } from '../../../../proto/gen/swarm/stack_limits.ts';
import { annotate } from '../../audit/annotations.ts';
import type { RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import { requireManager } from '../../guards.ts';
import { readJson } from '../../http/json-body.ts';
import type { ByName } from '../../http/params.ts';

/** The API's name for each field of the stored spec. */
const FIELDS = {
  replicas: 'Replicas',
  nanoCpus: 'NanoCPUs',
  memoryBytes: 'MemoryBytes',
  ports: 'Ports',
  domains: 'Domains',
} as const;
const KEYS: readonly string[] = Object.values(FIELDS);

/** Not of Docker's API: what admins allow a stack to use. */
export const stackLimitRoutes: RouteGroup = (app, components) => {
  const { node } = components;

  app.get('/stack-limits', async (): Promise<StackLimitsObject[]> => {
    const manager = requireManager(node);
    const stacks = await manager.read((tx) => Array.from(tx.all('stackLimits'), ({ id }) => id));
    const slices = new TimeSlices(components, 'api: stack limits');
    const reports: StackLimitsObject[] = [];
    for (const stack of stacks.sort()) {
      reports.push(manager.readLocal((tx) => limitsReport(tx, stack)));
      if (slices.isUsedUp) await slices.next();
    }
    return reports;
  });

  app.get<ByName>(
    '/stacks/:name/limits',
    async ({ params }): Promise<StackLimitsObject> =>
      requireManager(node).read((tx) => limitsReport(tx, params.name)),
  );

  app.post<ByName>('/stacks/:name/limits', async (request): Promise<StackLimitsObject> => {
    const manager = requireManager(node);
    const { name } = request.params;
    const body = await readJson(request);
    const update = updateFromApi(name, body);
    const given = KEYS.filter((key) => body.has(key));
    annotate(request, {
      Detail: given.map((key) => `${key} ${String(body.value(key)) || 'none'}`).join(', '),
    });
    await controlFor(manager, request).setStackLimits(update);
    return manager.readLocal((tx) => limitsReport(tx, name));
  });

  app.delete<ByName>('/stacks/:name/limits', async (request, reply) => {
    await controlFor(requireManager(node), request).removeStackLimits({
      stack: request.params.name,
    });
    return reply.code(204).send();
  });
};

function updateFromApi(stack: string, body: JsonReader): SetStackLimitsRequest {
  // A misspelled field would leave the stack unlimited.
  const unknown = body.names.find(
    (name) => !KEYS.some((key) => key.toLowerCase() === name.toLowerCase()),
  );
  if (unknown !== undefined)
    throw invalid(`unknown limit "${unknown}": expected ${KEYS.join(', ')}`);
  if (!KEYS.some((key) => body.has(key)))
    throw invalid(`no limit is given: expected one of ${KEYS.join(', ')}`);
  const isSet = (key: string) => body.has(key) && body.value(key) !== UNLIMITED;
  const amount = (key: string): number | undefined => {
    if (!isSet(key)) return undefined;
    const count = body.count(key);
    return Number.isSafeInteger(count)
      ? count
      : body.fail(key, `at most ${Number.MAX_SAFE_INTEGER}`);
  };
  return {
    stack,
    spec: {
      replicas: amount(FIELDS.replicas),
      nanoCpus: amount(FIELDS.nanoCpus),
      memoryBytes: amount(FIELDS.memoryBytes),
      ports: isSet(FIELDS.ports)
        ? { ranges: body.strings(FIELDS.ports).map(parsePortRange) }
        : undefined,
      domains: body.has(FIELDS.domains)
        ? { names: isSet(FIELDS.domains) ? body.strings(FIELDS.domains) : [ANY_DOMAIN] }
        : undefined,
    },
    // Domains are a grant, so clearing them would allow none.
    cleared: Object.entries(FIELDS).flatMap(([field, key]) =>
      body.value(key) === UNLIMITED && key !== FIELDS.domains ? [field] : [],
    ),
  };
}
