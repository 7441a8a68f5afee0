// @covers manager/health/findings swarmctl/commands/why.ts

import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import type { Diagnosis, Finding } from '../../../common/api/health/findings.ts';
import { quotedCommands } from '../../unit/docs/shell-commands.ts';
import { type CommandResult, converges, Lab, type LabOptions, noLab } from '../lab.ts';
import { ServicesPage } from './services-page.ts';
import { Subject } from './subject.ts';

/** If it resolves with a `CommandResult`, the exit code is checked. */
type Action = (subject: Subject) => Promise<unknown>;

export interface Mishap {
  readonly title: string;
  /** The healthy service: flags of `service create`, or an action. False if `apply` creates it. */
  readonly given?: string | Action | false;
  /** The service is `web` of a stack, for `Subject.deploy`. */
  readonly isOfStack?: boolean;
  /** The hosts that the client sends to; by default all. */
  readonly entryHosts?: readonly string[];
  /** The client requests `/page` of the route `NAME.test`, instead of a published port. */
  readonly isRouted?: boolean;
  readonly apply: Action;
  /** The command of `apply` fails with this output. Otherwise it must exit with 0. */
  readonly fails?: RegExp;
  readonly warns?: RegExp;
  /** `none`: no request fails. `transient`: the service recovers by itself. */
  readonly outage: 'none' | 'transient' | 'lasting';
  readonly why?: {
    /** By default the service. */
    readonly ref?: string;
    readonly cause: RegExp;
    /** Without `follow`, it selects the quoted command that is run as printed. */
    readonly advice: RegExp;
    /** Carries out advice that is not one complete command. */
    readonly follow?: Action;
  };
}

const FIRST_PORT = 8100;

/** Declares a test for each mishap. `SWARM_MISHAPS=PATTERN` selects them by title. */
export function mishapSuite(
  mishaps: readonly Mishap[],
  { concurrency = 1, ...options }: LabOptions & { readonly concurrency?: number },
): void {
  const page = new ServicesPage();
  const selected = mishaps.filter(({ title }) => title.match(process.env['SWARM_MISHAPS'] ?? ''));
  let lab: Lab;
  void suite('mishaps', { skip: noLab, concurrency }, () => {
    before(async () => {
      lab = await Lab.up(options);
      await page.open(lab);
    });
    after(async () => {
      await page.close();
      await lab?.down();
    });
    for (const [index, mishap] of selected.entries()) {
      test(mishap.title, (t) => {
        const { entryHosts = lab.hosts, isOfStack = false, isRouted = false } = mishap;
        return run(
          mishap,
          new Subject({ t, lab, page, entryHosts, isOfStack, isRouted, port: FIRST_PORT + index }),
        );
      });
    }
  });
}

async function run(mishap: Mishap, subject: Subject): Promise<void> {
  const { given = '', apply, outage, why } = mishap;
  if (given !== false) {
    assertExit(await (typeof given === 'string' ? subject.create(given) : given(subject)));
    await subject.agreeOn(true);
  }
  subject.prober.takeFailures();

  assertExit(await apply(subject), mishap);
  const appliedAt = performance.now();
  await subject.agreeOn(outage !== 'lasting');
  subject.t.diagnostic(`all agree after ${Math.round((performance.now() - appliedAt) / 1000)} s`);

  if (why) {
    const finding = await findingOf(subject, why, outage === 'lasting');
    await subject.agreeOn(outage !== 'lasting');
    const command = quotedCommands(finding.advice).find((each) => why.advice.test(each)) ?? '';
    assert.ok(why.follow ?? command, `no command in: ${finding.advice}`);
    assertExit(await (why.follow?.(subject) ?? subject.swarmctl(command.replace('swarmctl', ''))));
  }
  await subject.agreeOn(true);
  await converges(async () => assertExit(await subject.swarmctl(`why ${subject.name}`)));
  if (outage === 'none') assert.deepEqual(subject.prober.takeFailures(), []);
}

function findingOf(
  subject: Subject,
  { ref = subject.name, cause, advice }: NonNullable<Mishap['why']>,
  isDown: boolean,
): Promise<Finding> {
  return converges(async () => {
    const { stdout, code } = await subject.swarmctl(`why --format json ${ref}`);
    const finding = (JSON.parse(stdout) as Diagnosis).findings.find(
      (each) => cause.test([each.summary, ...each.details].join(' ')) && advice.test(each.advice),
    );
    assert.ok(finding, `no finding with ${cause} and ${advice}: ${stdout}`);
    if (isDown) assert.equal(code, 1, stdout);
    subject.t.diagnostic(`${finding.summary}. ${finding.advice}`);
    return finding;
  });
}

export function assertExit(
  result: unknown,
  { fails, warns }: Pick<Mishap, 'fails' | 'warns'> = {},
): void {
  const { code = 0, stdout = '', stderr = '' } = (result ?? {}) as Partial<CommandResult>;
  const output = `${stdout} ${stderr}`.replace(/\s+/g, ' ');
  assert.equal(code !== 0, fails !== undefined, `exit code ${code}: ${output}`);
  assert.match(output, fails ?? warns ?? /^/);
}
