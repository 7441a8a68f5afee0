// Finds tasks and services that the store no longer has, in the logs that the nodes keep.

import { type Caller, isAllowed } from '../../../common/api/access/roles.ts';
import { invalid, isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import { truncatedList } from '../../../common/base/text.ts';
import { type ManagerApi, owningStack, type ReadTx } from '../../../manager/index.ts';
import {
  type DeepPartial,
  type LogMessage,
  type LogSelector,
  SubscribeLogsRequest,
} from '../../../proto/gen/swarm/logs.ts';

type Manager = Pick<ManagerApi, 'readLocal' | 'subscribeLogs'>;

const ID_LENGTH = 25;
/** Among thousands of kept logs, a mistyped name such as `db` would match an ID. */
const PREFIX_MIN = 4;
const SHOWN = 5;

export interface Removed {
  /** Of the task or the service. */
  readonly id: string;
  readonly nodeId: string;
  readonly tty: boolean;
  /** The stack in which a caller needs the right `logs`. */
  readonly stack: string | undefined;
}

export interface Wanted {
  readonly kind: 'service' | 'task';
  /** A service's name or ID; a task's name, ID or ID prefix. */
  readonly ref: string;
  readonly caller: Caller | undefined;
  readonly signal: AbortSignal;
}

/** While a service exists, its owner has all of its logs. After that, each task's last owner has the task's. */
export function ownerOfLog(tx: ReadTx, { context, origin }: LogMessage): string | undefined {
  const service = tx.get('service', context?.serviceId ?? '');
  return service ? owningStack('service', service) : origin?.owner || undefined;
}

/** For the failure of a lookup in the store. Throws it again unless a node keeps such a log. */
export async function findRemoved(
  manager: Manager,
  wanted: Wanted,
  failure: unknown,
): Promise<Removed> {
  const { caller, kind, ref, signal } = wanted;
  if (!isSwarmError(failure, 'SWM_NOT_FOUND')) throw failure;
  const selector = selectorOf(wanted);
  if (!selector) throw failure;
  const { tasks, silent } = await listTasks(manager, selector, signal);
  const found = tasks.map((message): Removed => {
    const { nodeId = '', serviceId = '', taskId = '' } = message.context ?? {};
    const stack = manager.readLocal((tx) => ownerOfLog(tx, message));
    return {
      id: kind === 'task' ? taskId : serviceId,
      nodeId,
      tty: message.origin?.tty ?? false,
      stack,
    };
  });
  // The caller's own come before those that the guard would refuse.
  const readable = found.filter(({ stack }) => !caller || isAllowed(caller, 'logs', stack));
  const newest = readable.at(-1) ?? found.at(-1);
  if (!newest) throw notKept(failure.message, silent);
  const ids = [...new Set(readable.map(({ id }) => id))];
  if (kind === 'service' || ids.length <= 1) return newest;
  throw invalid(
    `task ${ref} is ambiguous: it matches ${truncatedList(ids, SHOWN)}`,
    'Give more of the ID.',
  );
}

/** Throws SWM_NOT_FOUND unless a node keeps a log of the stack, and of each service in `names`. */
export async function findRemovedStack(
  manager: Manager,
  { stack, names }: { stack: string; names: readonly string[] },
  signal: AbortSignal,
): Promise<void> {
  for (const name of names.length > 0 ? names : ['']) {
    const { tasks, silent } = await listTasks(
      manager,
      { search: { stack, names: name ? [name] : [] } },
      signal,
    );
    if (tasks.length === 0)
      throw notKept(`${name ? `service ${name}` : `stack ${stack}`} not found`, silent);
  }
}

/** The selected tasks, oldest first, and the names of the nodes that could not be searched. */
async function listTasks(
  manager: Manager,
  selector: DeepPartial<LogSelector>,
  signal: AbortSignal,
) {
  const request = SubscribeLogsRequest.fromPartial({
    selector,
    options: { listsTasks: true, annotates: true },
  });
  const tasks: LogMessage[] = [];
  const silent: string[] = [];
  for await (const message of manager.subscribeLogs(request, signal)) {
    if (message.gap) silent.push(message.gap.nodeName);
    else if (message.origin) tasks.push(message);
  }
  tasks.sort((a, b) => Number(a.timestamp) - Number(b.timestamp));
  return { tasks, silent };
}

function selectorOf({ kind, ref }: Wanted) {
  if (kind === 'service') {
    const serviceIds = ref.length === ID_LENGTH ? [ref] : [];
    return ref ? { serviceIds, search: { names: [ref] } } : undefined;
  }
  // A line's prefix, `web.1.ID@node`, names its task too.
  const taskPrefix = /(?:^|\.)([0-9a-z]+)(?:@.*)?$/.exec(ref)?.[1] ?? '';
  return taskPrefix.length >= PREFIX_MIN ? { search: { taskPrefix } } : undefined;
}

function notKept(message: string, silent: readonly string[]): SwarmError {
  const hint =
    silent.length > 0
      ? `Its log may be on a node that could not be searched: ${truncatedList(silent, SHOWN)}.`
      : 'No node keeps a log of it: such logs expire by age and size, and go with their node.';
  return new SwarmError('SWM_NOT_FOUND', message, { hint });
}
