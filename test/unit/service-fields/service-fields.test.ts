// Fails for a field of the service spec's proto that a layer has forgotten. See "Add a service field"
// in HACKING.md.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { JsonReader } from '../../../common/formats/json/reader.ts';
import { withDerivedRoutes } from '../../../manager/admission/routes/derive.ts';
import { withDerivedPolicies } from '../../../manager/admission/service/policies.ts';
import { Task } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { NodeDescription } from '../../../proto/gen/swarm/types.ts';
import {
  serviceSpecFromApi,
  serviceSpecToApi,
} from '../../../swarmd/api/convert/services/service-spec.ts';
import { createBody } from '../../../worker/agent/container/create-body.ts';
import { templateScope } from '../../../worker/agent/container/task-context.ts';
import { FakeEngine } from '../swarmctl/fake-engine.ts';
import { run } from '../swarmctl/run.ts';
import {
  type Exemptions,
  NOT_IN_API,
  NOT_IN_CLI,
  NOT_IN_CLI_CREATE,
  NOT_IN_CLI_UPDATE,
  NOT_IN_CREATE_BODY,
} from './exemptions.ts';
import { CREATE_LINES, UPDATE_JOB_LINE, UPDATE_LINE } from './flags.ts';
import { FULL_SPECS } from './full-specs.ts';
import { affecting, allFields } from './proto-fields.ts';

const fromApi = (json: unknown) =>
  withDerivedRoutes(
    withDerivedPolicies(
      serviceSpecFromApi(new JsonReader(JSON.parse(JSON.stringify(json)))),
      undefined,
    ),
    undefined,
  );

/** Every field is either handled or exempt, and no exemption is stale. */
function assertCovered(isHandled: (path: string) => boolean, exemptions: Exemptions = {}): void {
  const prefixes = Object.keys({ ...NOT_IN_API, ...exemptions });
  const covers = (prefix: string, path: string) => `${path}.`.startsWith(`${prefix}.`);
  const unhandled = allFields().filter((path) => !isHandled(path));
  const forgotten = unhandled.filter((path) => !prefixes.some((prefix) => covers(prefix, path)));
  const stale = prefixes.filter((prefix) => !unhandled.some((path) => covers(prefix, path)));
  assert.deepEqual({ forgotten, stale }, { forgotten: [], stale: [] });
}

test('the API accepts every field', () => {
  const specs = FULL_SPECS.map(fromApi);
  assertCovered(affecting(specs));
});

test('the API returns every field', () => {
  for (const spec of FULL_SPECS.map(fromApi))
    assert.deepEqual(fromApi(serviceSpecToApi(spec)), spec);
});

test('every field affects the container that the agent creates', () => {
  const node = { id: 'node1', description: NodeDescription.create() };
  const body = ({ task: spec }: ServiceSpec) => {
    const task = Task.create({ id: 'task1', spec });
    if (spec?.runtime?.$case !== 'container') return undefined;
    return createBody(task, spec.runtime.container, templateScope(task, node));
  };
  const specs = FULL_SPECS.map(fromApi);
  assertCovered(affecting(specs, body), NOT_IN_CREATE_BODY);
});

let engine: FakeEngine;
before(async () => {
  engine = await FakeEngine.start();
});
after(() => engine.stop());

/** The spec that the command sends. An update starts from an empty service in `Mode`. */
async function sentBy(verb: 'create' | 'update', line: string, Mode = {}): Promise<ServiceSpec> {
  const route = verb === 'create' ? 'POST /services/create' : 'POST /services/svc1/update';
  const Spec = { Mode, TaskTemplate: { ContainerSpec: { Image: '' } } };
  engine.serve({
    [route]: { json: { ID: 'svc1' } },
    'GET /services/web': { json: { ID: 'svc1', Version: { Index: 1 }, Spec } },
    'GET /info': { json: { Swarm: { NodeFeatureLevel: 4 } } },
    'GET /networks/net': { json: { Id: 'net1' } },
    'GET /secrets': { json: [{ ID: 'sec1', Spec: { Name: 's' } }] },
    'GET /configs': { json: [{ ID: 'cfg1', Spec: { Name: 'c' } }] },
  });
  const words = `service ${verb} --detach --no-resolve-image ${line}`.split(/\s+/);
  const { code, stderr } = await run(engine, words);
  assert.equal(code, 0, stderr);
  return fromApi(engine.sent(route));
}

test('`service create` can set every field', async () => {
  const specs: ServiceSpec[] = [];
  for (const line of CREATE_LINES) specs.push(await sentBy('create', line));
  assertCovered(affecting(specs), { ...NOT_IN_CLI, ...NOT_IN_CLI_CREATE });
});

test('`service update` can set every field', async () => {
  const specs = [
    await sentBy('update', UPDATE_LINE),
    await sentBy('update', '--autoscale max=2 web'),
    await sentBy('update', UPDATE_JOB_LINE, { ReplicatedJob: {} }),
  ];
  assertCovered(affecting(specs), { ...NOT_IN_CLI, ...NOT_IN_CLI_UPDATE });
});
