import type { FastifyRequest } from 'fastify';
import { TimeSlices } from '../../../../common/async/time-slices.ts';
import { invalid } from '../../../../common/base/errors.ts';
import type { JsonReader } from '../../../../common/formats/json/reader.ts';
import { describeOwner, ownerEntries } from '../../../../manager/index.ts';
import { annotate } from '../../audit/annotations.ts';
import type { RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import { requireManager } from '../../guards.ts';
import { readJson } from '../../http/json-body.ts';
import { sendList } from '../../http/json-list.ts';
import { Query } from '../../http/query.ts';

const SHARING = { share: 'shareObject', unshare: 'unshareObject' } as const;

export const ownerRoutes: RouteGroup = (app, components) => {
  const { node } = components;

  app.get('/owners', async (request, reply) => {
    const onlyUndecided = new Query(request).flag('undecided');
    const steps = await requireManager(node).read((tx) => ownerEntries(tx, onlyUndecided));
    const entries = await new TimeSlices(components, 'api: owners').run(steps);
    return sendList(reply, components, entries, (entry) => entry);
  });

  app.post('/owners/set', async (request, reply) => {
    const manager = requireManager(node);
    const json = await readJson(request);
    const stack = json.string('Stack');
    if (json.boolean('Admins') === (stack !== '')) throw invalid('specify either Stack or Admins');
    const target = targetOf(request, json, `to ${describeOwner(stack)}`, stack);
    await controlFor(manager, request).setOwner({ ...target, stack });
    return reply.code(204).send();
  });

  for (const [verb, operation] of Object.entries(SHARING)) {
    app.post(`/owners/${verb}`, async (request, reply) => {
      const manager = requireManager(node);
      const json = await readJson(request);
      const stacks = json.strings('Stacks');
      const target = targetOf(request, json, `with ${stacks.join(', ')}`, stacks[0]);
      await controlFor(manager, request)[operation]({ ...target, stacks });
      return reply.code(204).send();
    });
  }
};

/** Also describes the change for the audit record. */
function targetOf(
  request: FastifyRequest,
  json: JsonReader,
  change: string,
  stack: string | undefined,
): { kind: string; name: string } {
  const [kind, name] = [json.string('Kind'), json.string('Name')];
  if (name === '') throw invalid('a change of ownership requires a Kind and a Name');
  annotate(request, { Object: name, Stack: stack || undefined, Detail: `${kind} ${change}` });
  return { kind, name };
}
