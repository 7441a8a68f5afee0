// @covers manager/stacks/data manager/data/operations worker/agent/container netdriver/resolver

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { eventually } from '../../support/eventually.ts';
import { CONVERGENCE_MS, converges, noLab } from '../lab.ts';
import { MANAGER, type Program, ProgramStack, WORKER } from './program-stack.ts';

/** Real servers start more slowly than the lab's BusyBox images. */
const RECOVERY_TIMEOUT_MS = 2 * CONVERGENCE_MS;

export type Disruption = readonly [title: string, apply: (stack: ProgramStack) => Promise<void>];

/**
 * Registers a test for each disruption. After each, the stack must be running and connected, have
 * every earlier record, and accept a new one.
 */
export function testDisruptions(program: Program, ...extra: Disruption[]): void {
  const records: string[] = [];
  let stack: ProgramStack;

  before(async () => {
    if (!noLab) stack = await ProgramStack.up(program);
  });
  after(() => stack?.down());

  for (const [step, [title, apply]] of [...disruptionsOf(program), ...extra].entries()) {
    test(title, { skip: noLab }, async (t) => {
      if (records.length < step) return t.skip('an earlier step failed');
      await apply(stack);
      await eventually(async () => {
        await program.assertConnected(stack);
        await stack.assertRunning();
        for (const service of program.stateful) await stack.container(service);
      }, RECOVERY_TIMEOUT_MS);
      const record = `record-${step}`;
      await program.write(stack, record);
      assert.deepEqual(await program.read(stack), [...records, record]);
      records.push(record);
    });
  }
}

function disruptionsOf(program: Program): Disruption[] {
  const { stateful } = program;
  const ofEach = (title: string, apply: typeof crash) =>
    stateful.map((name): Disruption => [`${title} of ${name}`, (stack) => apply(stack, name)]);
  return [
    ['the first deploy', (stack) => install(stack, program)],
    ['a deploy', (stack) => restarting(stack, stateful, () => stack.deploy(2))],
    ...ofEach('a crash', crash),
    ['a reboot of the worker', (stack) => restarting(stack, stateful, () => reboot(stack, WORKER))],
    ...ofEach('a move', move),
    [
      'a reboot of the manager, which now runs every service',
      (stack) => restarting(stack, stateful, () => reboot(stack, MANAGER)),
    ],
  ];
}

/** Applies `action`, and waits until each service has started again, so that no check sees the old process. */
export async function restarting(
  stack: ProgramStack,
  services: readonly string[],
  action: () => Promise<unknown>,
): Promise<void> {
  const startOf = async (service: string) =>
    stack.inspect(await stack.container(service), '{{.State.StartedAt}}');
  const earlier = await Promise.all(services.map(startOf));
  await action();
  for (const [i, service] of services.entries())
    await converges(async () => assert.notEqual(await startOf(service), earlier[i]));
}

async function install(stack: ProgramStack, program: Program): Promise<void> {
  await stack.pushImages();
  await stack.allowData(WORKER);
  await stack.deploy(1);
  await program.setUp?.(stack);
  await stack.allowData(MANAGER);
}

async function crash(stack: ProgramStack, service: string): Promise<void> {
  const container = await stack.container(service);
  const pid = await stack.inspect(container, '{{.State.Pid}}');
  assert.ok(Number(pid) > 1, `${service} has no process`);
  await restarting(stack, [service], () => stack.lab.exec(container.host, 'kill', '-KILL', pid));
}

async function reboot({ lab }: ProgramStack, host: string): Promise<void> {
  await lab.verb('poweroff', host);
  await lab.verb('restart', host);
}

async function move(stack: ProgramStack, service: string): Promise<void> {
  const container = await stack.container(service);
  assert.equal(container.host, WORKER);
  const names = '{{range .Mounts}}{{if eq .Type "volume"}}{{.Name}}{{end}}{{end}}';
  await stack.swarmctl('volume', 'move', await stack.inspect(container, names), '--to', MANAGER);
  await converges(async () => assert.equal((await stack.container(service)).host, MANAGER));
}
