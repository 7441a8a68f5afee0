import { shellWord, truncatedList } from '../../../common/base/text.ts';
import { type Route, routeName } from '../../../common/edge/routes/route.ts';
import { protocolName, targetOf } from '../../../common/edge/routes/target.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';
import { nodeName } from '../nodes/node-name.ts';
import { nameOf } from '../specs/specs.ts';
import { isRunnable, isRunning } from '../tasks/tasks.ts';
import type { EntryStatus } from './entry-status.ts';
import { failing, type RouteFault } from './fault.ts';
import type { ServiceRoute } from './hosts.ts';

const NODES_SHOWN = 3;

export interface RequestFailures extends RouteFault {
  /** Nearly all requests fail. */
  readonly isDown: boolean;
  readonly response: string;
}

/** What the entry nodes report of a route's requests. A report outlives its cause by a heartbeat. */
export function requestFailures(
  tx: ReadTx,
  { serving }: EntryStatus,
  { route, service }: ServiceRoute,
): RequestFailures | undefined {
  const wanted = routeName(route);
  const stillRuns = (id: string) => {
    const task = tx.get('task', id);
    return task?.serviceId === service.id && isRunnable(task) && isRunning(task);
  };
  const reports = serving.flatMap(({ id, failingRoutes }) => {
    const report = failingRoutes?.routes.find(({ name }) => name === wanted);
    return report?.h2c === route.h2c && report.taskIds.some(stillRuns) ? { id, ...report } : [];
  });
  const worst = reports.find(({ isDown }) => isDown) ?? reports[0];
  if (!worst) return undefined;
  const { isDown, response } = worst;
  const names = reports.filter((one) => one.isDown === isDown).map(({ id }) => nodeName(tx, id));
  const problem = `${isDown ? 'nearly all' : 'many'} requests through ${truncatedList(names, NODES_SHOWN)} get ${response}`;
  const logs = `See ${logsCommand(service)} and "swarmctl route logs ${shellWord(wanted)}".`;
  return {
    ...failing(problem, response === '502' ? `${protocolAdvice(route)} ${logs}` : logs),
    isDown,
    response,
  };
}

function protocolAdvice(route: Route): string {
  const { port, protocol } = targetOf(route);
  const spoken = protocolName(protocol) + (route.https ? '' : ' without TLS');
  return `Check that port ${port} speaks ${spoken}, or change the route's protocol.`;
}

/** The cause of a route's errors is often in another tier. */
export function logsCommand(service: Service): string {
  const stack = stackOf('service', service);
  return stack
    ? `"swarmctl stack logs -p ${stack}"`
    : `"swarmctl service logs ${nameOf(service.spec)}"`;
}
