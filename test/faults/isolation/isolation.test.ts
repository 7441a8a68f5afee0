import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routeSecretsOf, routesOf } from '../../../manager/model/routes/hosts.ts';
import { containerOf, nameOf, networksOf } from '../../../manager/model/specs/specs.ts';
import type { ReadTx } from '../../../manager/store/types.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import fc from '../../support/fast-check.ts';
import { resolveInStore } from '../../support/store-dns.ts';
import { callsOfA, deployOfB, PORT_OF_B } from './requests.ts';
import { ADMIN, type Call, deployerOf, tenantCluster } from './tenant-cluster.ts';

const RUNS = Number(process.env['SWARM_ISOLATION_RUNS'] ?? 10);

/** The volumes, secrets, private networks, ports and domains that a service has. */
function resourcesOf(tx: ReadTx, { spec, endpoint }: Service): string[] {
  const { mounts = [], secrets = [] } = containerOf(spec) ?? {};
  const networks = networksOf(spec).map(({ target }) => nameOf(tx.get('network', target)?.spec));
  return [
    ...mounts.map(({ source }) => `volume ${source.replace(/[{}"]/g, '')}`),
    ...secrets.map(
      ({ secretId, secretName }) =>
        `secret ${secretName}: ${tx.get('secret', secretId)?.spec?.data}`,
    ),
    ...routeSecretsOf(spec).map(({ name }) => `route secret ${name}`),
    ...routesOf(spec).map(({ host }) => `domain ${host.split('.').slice(-2).join('.')}`),
    ...networks.filter((name) => name !== 'proxy').map((name) => `network ${name}`),
    ...(endpoint?.ports ?? []).map(({ publishedPort }) => `port ${publishedPort}`),
  ];
}

/** All that stack `b` depends on, without the IDs that differ between runs. */
function observe(tx: ReadTx, b: string) {
  const own = tx
    .find('service', { stack: b })
    .toSorted((x, y) => nameOf(x.spec).localeCompare(nameOf(y.spec)));
  const resources = own.flatMap((service) => resourcesOf(tx, service));
  const others = [...tx.all('service')].filter((service) => !own.includes(service));
  const names = ['web', 'db', 'idle'].flatMap((key) => [
    key,
    `${b}_${key}`,
    `tasks.${key}`,
    `${key}.${b}_default`,
  ]);
  return {
    specs: own.map(({ spec }) => JSON.stringify(spec).replace(/"[a-z0-9]{25}"/g, 'ID')),
    resources,
    usedByOthers: others
      .flatMap((service) => resourcesOf(tx, service))
      .filter((each) => resources.includes(each)),
    answers: names.map((name) => `${name}: ${resolveInStore(tx, `${b}_web`, name)}`),
  };
}

function setUp(b: string): Call[] {
  const user = (stack: string): Call => [
    'POST',
    '/users/create',
    { Name: `ci-${stack}`, Role: 'deployer', Stacks: [stack] },
  ];
  return [
    user('a'),
    user(b),
    [
      'POST',
      '/networks/create',
      { Name: 'proxy', Driver: 'overlay', Labels: { 'swarm.shared-with': '*' } },
    ],
    ['POST', '/secrets/create', { Name: 'a_key', Data: btoa('of the admins') }],
    // Without a range, a port goes to the first stack that publishes it.
    ['POST', `/stacks/${b}/limits`, { Ports: [`${PORT_OF_B}`], Domains: ['b.test'] }],
    ['POST', '/stacks/a/limits', { Domains: ['a.test'] }],
  ];
}

/** Stack `a` makes its calls before the first deploy of `b`, during it, and before the second. */
async function scenario(b: string, isByAdmin: boolean, [before, during, after]: readonly Call[][]) {
  const cluster = await tenantCluster();
  let accepted = 0;
  const interfere = async (calls: readonly Call[] = []) => {
    for (const call of calls) {
      const { statusCode, body } = await cluster.send(deployerOf('a'), call);
      assert.notEqual(statusCode, 500, body);
      if (statusCode < 300) accepted++;
      await cluster.plane.run(300);
    }
  };
  const deploy = () => cluster.succeed(isByAdmin ? ADMIN : deployerOf(b), deployOfB(b, isByAdmin));
  const settled = async () => {
    await cluster.settle(b);
    return cluster.view((tx) => observe(tx, b));
  };
  try {
    for (const call of setUp(b)) await cluster.succeed(ADMIN, call);
    await cluster.createVolume('a_backup');
    await interfere(before);
    await deploy();
    await interfere(during);
    const views = [await settled()];
    await interfere(after);
    views.push(await settled());
    await deploy();
    return { views: [...views, await settled()], accepted };
  } finally {
    await cluster.stop();
  }
}

for (const [b, isByAdmin] of [
  ['b', true],
  ['b', false],
  ['a_b', false],
] as const) {
  test(`a deployer of stack a cannot affect stack ${b} of ${isByAdmin ? 'an admin' : 'a deployer'}`, async () => {
    const undisturbed = (await scenario(b, isByAdmin, [])).views;
    assert.ok(undisturbed[0]?.answers.includes(`db: ${b}_db`));
    assert.ok(undisturbed[0]?.resources.includes(`secret ${b}_key: of b`));
    const calls = (maxLength: number) => fc.array(callsOfA(b), { maxLength, size: 'max' });
    let total = 0;
    await fc.assert(
      fc.asyncProperty(fc.tuple(calls(20), calls(4), calls(20)), async (phases) => {
        const { views, accepted } = await scenario(b, isByAdmin, phases);
        total += accepted;
        assert.deepEqual(views, undisturbed);
      }),
      { numRuns: RUNS },
    );
    assert.ok(total >= RUNS, `only ${total} calls were accepted`);
  });
}
