// @covers docs/guides/lab.md docs/demo swarmctl/stack
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { converges, mustSucceed, noLab, script, shell } from '../lab.ts';
import { assertOutput, commandsOf, stepsOf } from '../manual-commands.ts';

/** Runs the parts of the lab's guide that start with `./cluster.sh up`. */
const skip = noLab;
/** These commands depend on gossip or on tasks that are stopping, and are safe to repeat. */
const REPEATABLE = /^curl | (ls|exec|trace|network rm) /;

before(async () => {
  if (skip) return;
  await script('down');
  mustSucceed(await script('up'), ['up']);
});
after(async () => {
  if (!skip) await script('down');
});

test('the overlay tutorial prints what the page shows', { skip }, async () => {
  const steps = stepsOf('docs/guides/lab.md#explore-overlay-networks');
  assert.ok(steps.length > 10, `${steps.length} steps`);
  for (const step of steps) {
    const run = async () => {
      const { stdout, stderr, code } = await script('exec', step.host, 'sh', '-c', step.command);
      assert.equal(code, 0, `${step.command}\n${stdout}\n${stderr}`);
      assertOutput(step, stdout);
    };
    await (REPEATABLE.test(step.command) ? converges(run) : run());
  }
});

test("the guide's Compose demo builds, migrates and stores a note", { skip }, async () => {
  let output = '';
  for (const command of commandsOf('docs/guides/lab.md', 'docs/demo')) {
    const { stdout, stderr, code } = await shell(command);
    assert.equal(code, 0, `${command}\n${stdout}\n${stderr}`);
    output = stdout;
  }
  assert.equal(output, 'Notes, version 1\nnone yet');
  const post = ['-sS', '-H', 'X-Token: demo-token', '-d', 'kept', 'http://192.168.77.13:8000/'];
  assert.equal((await script('client', 'curl', ...post)).stdout, 'Notes, version 1\n- kept');
});
