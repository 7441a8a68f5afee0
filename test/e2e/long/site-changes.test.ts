// Seeded changes to one tier of a site at a time. SWARM_TEST_SEED and SWARM_TEST_STEPS draw others.
// SWARM_TEST_CHECKOUT runs the hosts from another built checkout.
import assert from 'node:assert/strict';
import { after, before, describe, type TestContext, test } from 'node:test';
import { seededRandom } from '../../support/seeded-random.ts';
import { converges, type Lab, noLab } from '../lab.ts';
import { labForSites, SAYS_HEALTHY, SiteStack } from '../site/stack.ts';
import { CHANGES, type Deploy, drawDeploys } from '../site/steps.ts';
import { FIRST_SITE, pageOf } from '../site/tiers.ts';

const SEED = Number(process.env['SWARM_TEST_SEED'] ?? 1);
const STEPS = Number(process.env['SWARM_TEST_STEPS'] ?? CHANGES.length);
/** With visitors, and as many without. A bad deploy mostly waits, so they run at once. */
const STACKS = 2;

let lab: Lab;

async function check(
  t: TestContext,
  stack: SiteStack,
  { site, isGood, fallback }: Deploy,
): Promise<void> {
  const outcome = await stack.apply(site, fallback && '--rollback-on-failure');
  const { code, output } = outcome;
  const [atOnce] = await Promise.all([stack.answers(), stack.assertWhyAgrees(outcome)]);
  await stack.settled();
  const settled = await stack.answers();
  const succeeds =
    atOnce.every((answer) => answer.startsWith('200 ')) &&
    settled.every((answer) => answer === pageOf(site));

  const report = `exit code ${code}, and the client got ${JSON.stringify({ atOnce, settled })}\n${output}`;
  assert.equal(code, succeeds ? 0 : 1, report);
  // Rolling back a good change would satisfy the first assertion too.
  assert.equal(succeeds, isGood, report);
  t.diagnostic(output.slice(output.lastIndexOf('\n') + 1));
  if (succeeds) return;
  assert.doesNotMatch(output, SAYS_HEALTHY);
  assert.ok(output.includes(`${stack.name}.test`), `the route is not named: ${output}`);
  if (fallback) await converges(() => stack.assertServes(fallback));
}

describe(`SWARM_TEST_SEED=${SEED} SWARM_TEST_STEPS=${STEPS}`, {
  skip: noLab,
  concurrency: 2 * STACKS,
}, () => {
  before(async () => {
    lab = await labForSites();
  });
  after(() => lab?.down());

  const random = seededRandom(SEED);
  for (const hasVisitors of [false, true]) {
    for (const [index, deploys] of drawDeploys(random, STEPS, STACKS).entries()) {
      const name = `${hasVisitors ? 'busy' : 'quiet'}${index + 1}`;
      test(`stack ${name}, ${hasVisitors ? 'with' : 'without'} visitors`, async (t) => {
        const stack = new SiteStack(t, lab, name);
        await check(t, stack, { title: 'the first deploy', site: FIRST_SITE, isGood: true });
        if (hasVisitors) await stack.startVisitors();
        for (const deploy of deploys)
          await t.test(`${name}, ${deploy.title}`, (t) => check(t, stack, deploy));
      });
    }
  }
});
