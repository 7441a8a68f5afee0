// Follows every remedy through the real CLI, Compose loader, converter and admission.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { ApiRemedy } from '../../../common/api/health/remedies.ts';
import type { StackService } from '../../../common/api/stacks/stack.ts';
import { STACK_IMAGE_LABEL, STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { FEATURE_LEVEL } from '../../../common/base/version.ts';
import { JsonReader } from '../../../common/formats/json/reader.ts';
import { shellWords } from '../../../common/formats/shell-words.ts';
import { advise, wording } from '../../../common/remedies/advise.ts';
import type { CommandAction, Remedy, ServiceRemedy } from '../../../common/remedies/remedy.ts';
import { SETTINGS } from '../../../common/remedies/settings.ts';
import type { Subject } from '../../../common/remedies/subject.ts';
import { subjectFrom } from '../../../common/remedies/subject.ts';
import { admitService } from '../../../manager/admission/service/admit.ts';
import { preStartSpec } from '../../../manager/admission/stack/pre-start.ts';
import { change, raise, remedySubject } from '../../../manager/model/specs/remedy-subject.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { ContainerSpec, type ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import {
  serviceSpecFromApi,
  serviceSpecToApi,
} from '../../../swarmd/api/convert/services/service-spec.ts';
import { withEdits } from '../../support/compose-edits.ts';
import { parseError } from '../docs/parse-command.ts';
import { controlBench, networkSpec } from '../manager/control-fixture.ts';
import { convert } from '../swarmctl/convert/fixture.ts';
import { FakeEngine } from '../swarmctl/fake-engine.ts';
import { run } from '../swarmctl/run.ts';
import { COMMAND_ARGS, OPERATIONS, OTHERS, type Sample, SPEC_SAMPLES } from './samples.ts';

/** Its dot becomes a dash in the service's name. */
const KEY = 'web.v1';
const PLAIN: Subject = { name: 'app_web', labels: {} };
const FACTS = { name: 'app_web', labels: { [STACK_LABEL]: 'app' }, aliases: [] };

let engine: FakeEngine;
before(async () => {
  engine = await FakeEngine.start();
});
after(() => engine.stop());

const reader = (json: unknown) => new JsonReader(JSON.parse(JSON.stringify(json)));

function entryOf(file: object): StackService {
  const { spec, fold, warnings } = convert(JSON.stringify(file));
  assert.deepEqual(
    warnings.filter((text) => text.includes('ignored')),
    [],
  );
  return fold(spec.Services)[0] as StackService;
}

/** A store with the service of `file`, and the admission of a later spec. */
async function deployed(file: object) {
  const { control, store, context } = await controlBench();
  await control.createNetwork({ spec: networkSpec('app_default') });
  const { Spec, LiteralLabels = [] } = entryOf(file);
  const { service } = await control.createService({ spec: serviceSpecFromApi(reader(Spec)) });
  const admit = async (json: unknown) => {
    const write = { source: 'client', spec: serviceSpecFromApi(reader(json)) } as const;
    let admitted = service;
    await store.update((tx) => {
      admitted = admitService(tx, service.id, write, context.clock.now());
    });
    return admitted.spec as ServiceSpec;
  };
  return { service, stackStamp: { literalLabels: { ids: [...LiteralLabels] } }, admit };
}

function dataOf(remedy: Remedy, choice = ''): ApiRemedy {
  const [data] = advise`${remedy}`.remedies ?? [];
  assert.ok(data, 'a program can follow it');
  const { placeholder } = data;
  return placeholder ? JSON.parse(JSON.stringify(data).replaceAll(placeholder, choice)) : data;
}

async function sentBy(
  [, group = '', verb = '', ...args]: readonly string[],
  { spec }: Service,
): Promise<unknown> {
  const [route, Spec] = ['POST /services/svc1/update', serviceSpecToApi(spec as ServiceSpec)];
  engine.serve({
    [route]: { json: {} },
    [`GET /services/${Spec.Name}`]: { json: { ID: 'svc1', Version: { Index: 1 }, Spec } },
    'GET /info': { json: { Swarm: { NodeFeatureLevel: FEATURE_LEVEL } } },
  });
  const { code, stderr } = await run(engine, [group, verb, '--detach', ...args]);
  assert.equal(code, 0, stderr);
  return engine.sent(route);
}

/** Without zero values, and without the label in which a deploy notes the file's image. */
function essence(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value)
    .map(([key, child]) => [key, essence(child)])
    .filter(([key, child]) => child && key !== STACK_IMAGE_LABEL);
  return entries.length > 0 ? Object.fromEntries(entries) : undefined;
}

async function follow({ remedy, choice }: Sample, keys: object, isDocker: boolean): Promise<void> {
  const file = { services: { [KEY]: { image: 'web:1', ...keys } } };
  const { service, stackStamp, admit } = await deployed(file);
  const subject = remedySubject(isDocker ? service : { ...service, stackStamp });
  const { edits = [] } = dataOf(remedy(subject), choice).deploy ?? {};
  assert.match(wording(remedy(subject)), /services\."web\.v1"\..* and deploy again/);
  assert.doesNotMatch(
    wording(remedy(subject)),
    isDocker ? /swarmctl| --|\.x-|\.restart\b/ : /swarmctl| --/,
  );
  const ofFile = essence(await admit(entryOf(withEdits(file, edits)).Spec));
  const { command = [] } = dataOf(remedy({ name: subject.name, labels: subject.labels }), choice);
  assert.notDeepEqual(ofFile, essence(await admit(entryOf(file).Spec)), 'it has an effect');
  assert.deepEqual(essence(await admit(await sentBy(command, service))), ofFile);
}

for (const sample of Object.values(SPEC_SAMPLES).flat()) {
  test(`a Compose file has the same effect as: ${wording(sample.remedy(PLAIN))}`, async () => {
    const { keys = {}, labels } = sample;
    await follow(sample, keys, false);
    if (labels) await follow(sample, { deploy: { labels } }, false);
    const portable = Object.entries(keys).filter(([key]) =>
      /^(deploy|ports|healthcheck)$/.test(key),
    );
    await follow(sample, labels ? { deploy: { labels } } : Object.fromEntries(portable), true);
  });
}

async function assertParses(remedy: Remedy): Promise<void> {
  const { advice, remedies = [] } = advise`${remedy}`;
  for (const { command, deploy } of remedies) {
    const argv = command ?? ['swarmctl', 'stack', 'deploy', ...(deploy?.flags ?? [])];
    assert.equal(await parseError(argv, 'complete'), undefined, advice);
    if (command) assert.deepEqual(shellWords(/"(.*)"/.exec(advice)?.[1] ?? ''), command);
  }
}

test('every operation parses, for a plain service and for the stacks of both CLIs', async () => {
  const [own, docker] = [subjectFrom(FACTS), subjectFrom({ ...FACTS, isDocker: true })];
  for (const [action, text] of Object.entries(OPERATIONS) as [ServiceRemedy['action'], string][]) {
    for (const service of [PLAIN, own, docker]) await assertParses({ action, service });
    assert.equal(wording({ action, service: own }), text);
    assert.doesNotMatch(wording({ action, service: docker }), /again with --skip/);
  }
  for (const remedy of Object.values(OTHERS)) {
    for (const service of [PLAIN, own, docker]) await assertParses(remedy(service));
    assert.doesNotMatch(wording(remedy(own)), /swarmctl/);
  }
});

test('every command parses', async () => {
  for (const [action, args] of Object.entries(COMMAND_ARGS))
    await assertParses({ action: action as CommandAction, args });
});

test('`service create` has the flag of every setting', async () => {
  const { stdout } = await run(engine, ['service', 'create', '--help']);
  const missing = Object.values(SETTINGS).filter(
    ({ flag }) => flag !== '--image' && !stdout.includes(`${flag} <`),
  );
  assert.deepEqual(missing, []);
});

test("a sidecar's remedy edits its own entry, and a pre-start step's that of its service", async () => {
  const web = { image: 'web:1', pre_start: [{ command: 'a' }, { command: 'b' }] };
  const file = { services: { web, log: { image: 'log:1', network_mode: 'service:web' } } };
  const { service } = await deployed(file);
  const edited = (remedy: Remedy, choice: string) =>
    entryOf(withEdits(file, dataOf(remedy, choice).deploy?.edits ?? []));
  const { TaskTemplate } = edited(raise(service, 'memory-limit', 'log'), '8M').Spec;
  assert.equal(TaskTemplate.Sidecars?.[0]?.Resources?.Limits?.MemoryBytes, 2 ** 23);
  assert.match(wording(raise(service, 'listen-timeout', 'log')), /services\.web\./);
  const step = { spec: preStartSpec(service.spec as ServiceSpec, ContainerSpec.create(), 1) };
  assert.equal(edited(change(step, 'image'), 'tool:2').PreStart?.[1]?.Image, 'tool:2');
  assert.match(wording(raise(step, 'memory-limit')), /services\.web\.deploy/);
});

test('an edit of routes does not pin the versions of their secrets', () => {
  const labels = { ...FACTS.labels, 'swarm.routes': 'a.test:80,basic-auth=app_users.v2 b.test:80' };
  const { deploy } = dataOf({
    action: 'remove-route',
    service: subjectFrom({ ...FACTS, labels }),
    name: 'b.test',
  });
  assert.deepEqual(deploy?.edits[0]?.value, ['a.test:80,basic-auth=app_users']);
});
