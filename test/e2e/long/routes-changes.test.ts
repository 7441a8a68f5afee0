// @covers manager/edge manager/nodes/dispatcher/routes netdriver/proxy netdriver/ingress

// Seeded changes to a live site, while another stack changes its own routes. SWARM_TEST_SEED and
// SWARM_TEST_STEPS draw others. SWARM_TEST_CHECKOUT runs the hosts from another built checkout.
import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { CLIENT_ADDRESS, IS_IPV6, image, Lab, mustSucceed, noLab } from '../lab.ts';
import { type Pebble, startPebble } from '../pebble.ts';
import { installApplication } from '../route-changes/application.ts';
import { VerifyingClient } from '../route-changes/client.ts';
import { LiveSite } from '../route-changes/live-site.ts';
import { ADDRESSES, Operator } from '../route-changes/operator.ts';
import { NEIGHBOUR } from '../route-changes/oracle.ts';
import { CHOICES, FIRST_SITE, HOST, type Option } from '../route-changes/site.ts';
import { drawSteps, KINDS } from '../route-changes/steps.ts';

const DEFAULTS = { seed: 213, steps: 19 };
const SEED = Number(process.env['SWARM_TEST_SEED'] ?? DEFAULTS.seed);
const STEPS = Number(process.env['SWARM_TEST_STEPS'] ?? DEFAULTS.steps);
const CHECKOUT = process.env['SWARM_TEST_CHECKOUT'];
const NEIGHBOUR_PAUSE_MS = 2_000;

let lab: Lab;
let directory: string;
let pebble: Pebble;
let client: VerifyingClient;
let operator: Operator;
let site: LiveSite;
let isDone = false;
let neighbour: Promise<string[]> | undefined;

function deployNeighbour(turn: number) {
  const routes = [
    `${NEIGHBOUR}:8000,timeout=${60 + turn}s`,
    `${NEIGHBOUR}/part-${turn}:8000,strip-prefix`,
    `extra-${turn % 3}.test:8000${turn % 2 ? ',tls=off' : ''}`,
  ];
  const service = { image: image('busybox'), environment: ['VERSION=0'], 'x-routes': routes };
  return operator.deploy('neighbour', 'web', service);
}

/** Resolves with the errors of its deploys. */
async function keepChangingNeighbour(): Promise<string[]> {
  const errors: string[] = [];
  for (let turn = 1; !isDone; turn++) {
    const [{ code, stderr }] = await Promise.all([
      deployNeighbour(turn),
      sleep(NEIGHBOUR_PAUSE_MS),
    ]);
    if (code !== 0) errors.push(stderr);
  }
  return errors;
}

async function addVisitorAddress(): Promise<void> {
  const address = `${ADDRESSES.visitor}${IS_IPV6 ? '/64 nodad preferred_lft 0' : '/24'}`;
  const script = `ip address add ${address} dev $(ip -o address show to ${CLIENT_ADDRESS} | cut -d' ' -f2)`;
  mustSucceed(await lab.client('sh', '-c', script), [script]);
}

test('the default steps have every kind of operation and every value of every option', () => {
  const steps = drawSteps(DEFAULTS.seed, DEFAULTS.steps).filter(({ actions }) =>
    actions.every((action) => !action.mayBeRefused),
  );
  assert.deepEqual(new Set(steps.map(({ kind }) => kind)), new Set(KINDS));
  for (const option of Object.keys(CHOICES) as Option[]) {
    const values = new Set(steps.map(({ end }) => end[option]));
    assert.deepEqual(values, new Set<unknown>(CHOICES[option]), option);
  }
  assert.ok(steps.length < DEFAULTS.steps, 'no step may be refused');
});

describe(`SWARM_TEST_SEED=${SEED} SWARM_TEST_STEPS=${STEPS}`, { skip: noLab }, () => {
  before(async () => {
    directory = await mkdtemp('/var/tmp/routes-changes-');
    lab = await Lab.up({ workers: 1, ...(CHECKOUT && { checkout: CHECKOUT }) });
    await addVisitorAddress();
    pebble = await startPebble(lab);
    await pebble.setAddress(HOST, lab.address(lab.manager));
    await lab.swarmctl(
      lab.manager,
      ...['route', 'config', '--acme-directory', pebble.directory, '--acme-ca', pebble.caFile],
      ...['--acme-agree-terms', '--acme-profile', 'long', '--acme-eab-key-id', 'lab'],
      ...['--acme-eab-hmac-key-file', pebble.hmacKeyFile],
    );
    operator = new Operator(lab, directory, await installApplication(directory));
    await operator.createSecrets(FIRST_SITE);
    mustSucceed(await deployNeighbour(0), ['neighbour']);
    const roots = [
      await readFile(`${directory}/ca.pem`, 'utf8'),
      await readFile(pebble.rootFile, 'utf8'),
      await lab.swarmctl(lab.manager, 'cert', 'root'),
    ];
    await writeFile(`${directory}/roots.pem`, roots.join('\n'));
    const addresses = lab.hosts.map((host) => lab.address(host));
    client = new VerifyingClient(lab, `${directory}/roots.pem`, addresses);
    site = new LiveSite(lab, operator, client);
    await site.create(FIRST_SITE);
    neighbour = keepChangingNeighbour();
  });
  after(async () => {
    isDone = true;
    await Promise.allSettled([neighbour, client?.stop(), pebble?.stop()]);
    await lab?.down();
    await rm(directory, { recursive: true });
  });

  for (const [index, step] of drawSteps(SEED, STEPS).entries())
    test(`seed ${SEED}, step ${index + 1}: ${step.kind}`, () => site.run(step));

  test('refusals were rare, and the other stack was never disturbed', async (t) => {
    isDone = true;
    const { commands, refusals, requests } = site;
    t.diagnostic(`${commands} commands, ${refusals} refused, ${requests} requests`);
    assert.ok(refusals <= Math.ceil(commands / 5));
    assert.deepEqual(await neighbour, []);
  });
});
