import { membershipOf } from '../../../../common/docker/logs/log-selector.ts';
import { containerIn } from '../../../../manager/index.ts';
import { LogSelector } from '../../../../proto/gen/swarm/logs.ts';
import { restrictedAccess } from '../../access/access.ts';
import { findRemoved, findRemovedStack, type Wanted } from '../../access/removed-logs.ts';
import type { RouteGroup } from '../../components.ts';
import { requireManager } from '../../guards.ts';
import type { ById } from '../../http/params.ts';
import { clientSignal } from '../../http/stream-reply.ts';
import { type LogsContext, type LogTarget, namesIn, sendLogs } from '../../logs/send-logs.ts';
import { lookUp } from '../../lookup.ts';

/** Logs of services, tasks, stacks and nodes, wherever in the swarm they run or ran. */
export const serviceLogRoutes: RouteGroup = (app, { node, clock }) => {
  const serve = (path: string, find: (context: LogsContext, ref: string) => Promise<LogTarget>) =>
    app.get<ById>(path, async (request, reply) => {
      const context = { manager: requireManager(node), clock, request, reply };
      await sendLogs(context, await find(context, request.params.id));
    });
  serve('/services/:id/logs', serviceTarget);
  serve('/tasks/:id/logs', taskTarget);
  serve('/stacks/:id/logs', stackTarget);
  serve('/nodes/:id/logs', nodeTarget);
};

async function nodeTarget({ manager }: LogsContext, ref: string): Promise<LogTarget> {
  const { id } = await manager.read((tx) => lookUp(tx, 'node', ref));
  return { selector: LogSelector.fromPartial({ nodeIds: [id] }), tty: false };
}

async function serviceTarget(context: LogsContext, ref: string): Promise<LogTarget> {
  const selectorOf = (id: string) => LogSelector.fromPartial({ serviceIds: [id] });
  try {
    const { id, spec } = await context.manager.read((tx) => lookUp(tx, 'service', ref));
    return { selector: selectorOf(id), tty: containerIn(spec?.task)?.tty ?? false };
  } catch (error) {
    const { id, tty } = await removed(context, 'service', ref, error);
    return { selector: selectorOf(id), tty, checksOwners: true };
  }
}

async function taskTarget(context: LogsContext, ref: string): Promise<LogTarget> {
  try {
    const { id, spec } = await context.manager.read((tx) => lookUp(tx, 'task', ref));
    return {
      selector: LogSelector.fromPartial({ taskIds: [id] }),
      tty: containerIn(spec)?.tty ?? false,
    };
  } catch (error) {
    const { id, nodeId, tty } = await removed(context, 'task', ref, error);
    return {
      selector: LogSelector.fromPartial({ search: { taskPrefix: id, nodeId } }),
      tty,
      checksOwners: true,
    };
  }
}

/** The services that the stack has or had, each with its pre-start steps and one-off jobs. */
async function stackTarget(context: LogsContext, stack: string): Promise<LogTarget> {
  const { manager, request } = context;
  const names = namesIn(request, 'services');
  const services = await manager.read((tx) => tx.find('service', { stack }));
  const named = services.map(({ id, spec }) => {
    const { labels = {}, name = '' } = spec?.annotations ?? {};
    return { id, name: membershipOf(labels).parent || name };
  });
  const absent = names.filter((name) => !named.some((one) => one.name === name));
  if (services.length === 0 || absent.length > 0)
    await findRemovedStack(manager, { stack, names: absent }, clientSignal(context.reply));
  const serviceIds = named
    .filter(({ name }) => names.length === 0 || names.includes(name))
    .map(({ id }) => id);
  const selector = LogSelector.fromPartial({ serviceIds, search: { stack, names } });
  return { selector, tty: false, checksOwners: true };
}

function removed(context: LogsContext, kind: Wanted['kind'], ref: string, failure: unknown) {
  const { manager, reply, request } = context;
  const caller = restrictedAccess(request)?.caller;
  return findRemoved(manager, { kind, ref, caller, signal: clientSignal(reply) }, failure);
}
