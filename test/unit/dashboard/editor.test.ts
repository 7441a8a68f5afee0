import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { ServiceObject, ServiceSpec } from '../../../common/api/docker/objects.ts';
import { FEATURE_LEVEL } from '../../../common/base/version.ts';
import { parseRoute } from '../../../common/edge/routes/parse.ts';
import { servicePlanLines } from '../../../common/stacks/plan-lines.ts';
import { checkForm, locateRefusal } from '../../../dashboard/editor/errors.ts';
import {
  type Form,
  formOf,
  type Row,
  routeCells,
  routeText,
} from '../../../dashboard/editor/form.ts';
import { editedSpec, newSpec } from '../../../dashboard/editor/spec.ts';
import { containerOf } from '../../../manager/index.ts';
import { run } from '../swarmctl/run.ts';
import { CANARY, user, world } from '../swarmd/api/access/world.ts';

const row = (...cells: string[]): Row => ({ id: `row ${cells[0]}`, cells });
const NEW: Form = { ...formOf(), name: 'shop', image: 'alpine' };

function specWith(Env: string[], routes: string): ServiceSpec {
  const Resources = { Limits: { MemoryBytes: 123_456_789, Pids: 7 } };
  const ContainerSpec = { Image: `app:1@sha256:${'a'.repeat(64)}`, Env };
  return {
    Name: 'web',
    Labels: { 'swarm.routes': routes },
    TaskTemplate: { ContainerSpec, Resources },
  };
}

async function bench(t: TestContext) {
  const swarm = await world(t);
  swarm.actAs(user('admin'));
  const { store } = swarm.manager.control;
  await store.update((tx) => {
    for (const node of [...tx.all('node')])
      tx.update('node', {
        ...node,
        description: { ...node.description!, featureLevel: FEATURE_LEVEL },
      });
  });
  return {
    ...swarm,
    stored: () => store.view((tx) => [...tx.all('service')]),
    read: async (): Promise<ServiceObject> =>
      JSON.parse((await swarm.send('cluster', 'GET', '/services/a_web')).text),
    post: async (path: string, spec: object) =>
      JSON.parse((await swarm.send('cluster', 'POST', path, spec)).text),
    swarmctl: (line: string) =>
      run(undefined, ['-H', `unix://${swarm.sockets.node}`, 'service', ...line.split(' ')]),
  };
}

test('an edit changes only what the user touched, also in a spec that has changed since', () => {
  const odd = ['BARE', 'TWICE=1', 'TWICE=2', 'PEM=a\r\nb=', ' SPACED = x '];
  const spec = specWith([...odd, 'A=1', 'B=1', 'C=1'], 'port=80, host=a.test;b.test:80');
  const initial = formOf(spec);
  assert.deepEqual(editedSpec(spec, initial, initial), spec);
  const env = [...initial.env.slice(0, -2), row('D', ' = '), row('C', '2'), row('', '')];
  const form = {
    ...initial,
    env,
    routes: initial.routes.with(1, row('b.test', '81', 'sticky hsts')),
  };
  assert.deepEqual(checkForm(initial, form), {});
  const current = specWith(
    [...odd, 'A=theirs', 'B=1', 'C=1', 'E=theirs'],
    'port=80,host=a.test b.test:80 c.test:80',
  );
  assert.deepEqual(
    editedSpec(current, initial, form),
    specWith(
      [...odd, 'A=theirs', 'C=2', 'E=theirs', 'D= = '],
      'port=80,host=a.test b.test:81,sticky,hsts c.test:80',
    ),
  );
});

test('every form of a route survives its cells', () => {
  for (const text of [
    'a.test/x:1:80,sticky',
    'a.test:80/x',
    'tls=off,path=/x,port=80,host=a.test',
    'host=a.test,redirect=b.test',
  ])
    assert.deepEqual(parseRoute(routeText(row(...routeCells(text)))), parseRoute(text));
});

test('the form and the flags have the same plan, which stores nothing', async (t) => {
  const { post, read, stored, swarmctl } = await bench(t);
  const before = stored();
  async function assertSame(path: string, spec: ServiceSpec, line: string, expected: RegExp) {
    const plan = await post(path, spec);
    const { stdout, stderr } = await swarmctl(line.replace(' ', ' --dry-run --no-resolve-image '));
    assert.equal(stderr, plan.Warnings?.map((one: string) => `WARNING: ${one}\n`).join(''));
    assert.equal(stdout, `${servicePlanLines(plan).join('\n')}\n`);
    assert.match(stdout + stderr, expected);
    assert.ok(!stdout.includes(CANARY));
  }
  const routes = [row('shop.test', '80', '')];
  const created = {
    ...NEW,
    routes,
    env: [row('KEY', CANARY)],
    ports: [row('8080', '53/udp')],
    volumes: [row('data', '/data')],
    networks: ['a_net'],
    command: 'sleep 1d',
  };
  const flags = `--route shop.test:80 -e KEY=${CANARY} -p 8080:53/udp --mount src=data,dst=/data --network a_net`;
  await assertSame(
    '/services/plan',
    newSpec(created),
    `create --name shop ${flags} alpine sleep 1d`,
    /\+ create service shop\n.*networks: \+ a_net/s,
  );

  const { Spec, Version } = await read();
  const initial = formOf(Spec);
  const edits: [Partial<Form>, string, RegExp][] = [
    [{}, '-q', /^Service a_web has no changes.\n$/],
    [
      { image: 'nginx' },
      '--image nginx',
      /\(restarts tasks\)\n +image: alpine → nginx\nWARNING: .* next deploy overwrites/,
    ],
    [{ env: [] }, '--env-rm KEY', /environment: - KEY/],
    [
      { limitCpu: '.5', reserveMemory: '64 MiB' },
      '--limit-cpu 0.5 --reserve-memory 64m',
      /limits.cpus: 0.5\n.*reservations.memory: 64 MiB/,
    ],
    [{ routes }, '--route-add shop.test:80', /x-routes: \+ shop.test:80/],
  ];
  for (const [edit, flag, expected] of edits) {
    const spec = editedSpec(Spec, initial, { ...initial, ...edit });
    await assertSame(
      `/services/a_web/plan?version=${Version.Index}`,
      spec,
      `update ${flag} a_web`,
      expected,
    );
  }
  assert.deepEqual(stored(), before);

  await swarmctl('scale -d a_web=2');
  const scaled = stored();
  for (const line of ['rollback', 'update --rollback'])
    assert.match(
      (await swarmctl(`${line} --dry-run a_web`)).stdout,
      /service a_web\n.*deploy.replicas: 2 → 1\n/,
    );
  assert.deepEqual(stored(), scaled);
});

test('an edit keeps the registry login, and a redacted spec is never stored', async (t) => {
  const { actAs, manager, post, read, stored } = await bench(t);
  const web = () => stored().find(({ spec }) => spec?.annotations?.name === 'a_web')!;
  const spec = structuredClone(web().spec);
  Object.assign(containerOf(spec)!, { pullOptions: { registryAuth: CANARY } });
  await manager.control.store.update((tx) => tx.update('service', { ...web(), spec }));
  for (const [role, code] of [
    ['operator', 'SWM_PERMISSION_DENIED'],
    ['deployer', undefined],
  ] as const) {
    actAs(user(role));
    const { Spec, Version } = await read();
    const initial = formOf(Spec);
    const edited = editedSpec(Spec, initial, { ...initial, limitCpu: '2' });
    for (const action of ['plan', 'update']) {
      const answer = await post(`/services/a_web/${action}?version=${Version.Index}`, edited);
      assert.equal(answer.code, code);
      assert.ok(!JSON.stringify(answer).includes(CANARY));
    }
    assert.deepEqual(containerOf(web().spec), containerOf(spec));
  }
  assert.equal(web().spec?.task?.resources?.limits?.nanoCpus, 2e9);
});

test('each error is placed at its field', async (t) => {
  const { actAs, post } = await bench(t);
  actAs(user('deployer'));
  const cases: [Partial<Form>, string][] = [
    [{ volumes: [row('data', '/data')], networks: ['a_net'] }, ''],
    [{ name: 'web' }, 'name'],
    [{ name: 'my shop' }, 'name'],
    [{ image: 'Nginx?' }, 'image'],
    [{ command: 'echo "a' }, 'command'],
    [{ replicas: '999999999' }, 'replicas'],
    [{ limitMemory: '512', reserveCpu: '-1' }, 'limitMemory,reserveCpu'],
    [{ env: [row('A', '1'), row('A', '2'), row('B=', '')] }, 'row A,row B='],
    [{ env: [row('A', '{{.Nothing}}')] }, 'row A'],
    [{ routes: [row('a.test', '80', ''), row('b_.test', '80', '')] }, 'row b_.test'],
    ...['', 'stiky', 'tls=none', 'timeout=x', 'allow=x', 'cert=nothing'].map(
      (options): [Partial<Form>, string] => [
        { routes: [row('a.test', '80', options)] },
        'row a.test',
      ],
    ),
    [{ routes: [row('a.test/*', '80', '')] }, 'row a.test/*'],
    [{ ports: [row('8080', '80'), row('2377', '80')] }, 'row 2377'],
    [{ networks: ['b_net'] }, 'networks'],
  ];
  const misplaced: object[] = [];
  for (const [edit, expected] of cases) {
    const form = { ...NEW, stack: 'a', ...edit };
    let errors = checkForm(formOf(), form);
    if (Object.keys(errors).length === 0) {
      const { message } = await post('/services/plan', newSpec(form));
      if (message) errors = locateRefusal(message, formOf(), form);
    }
    if (Object.keys(errors).join() !== expected) misplaced.push({ expected, errors });
  }
  assert.deepEqual(misplaced, []);
});
