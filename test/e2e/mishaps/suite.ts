// @covers manager/health/findings swarmctl/commands/why.ts common/remedies

import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import type { Diagnosis, Finding } from '../../../common/api/health/findings.ts';
import type { ApiRemedy } from '../../../common/api/health/remedies.ts';
import { type CommandResult, converges, Lab, type LabOptions, noLab } from '../lab.ts';
import { ServicesPage } from './services-page.ts';
import { StackSubject } from './stack-subject.ts';
import { Subject } from './subject.ts';

/** If it resolves with a `CommandResult`, the exit code is checked. */
type Action = (subject: Subject) => Promise<unknown>;

export interface Mishap {
  readonly title: string;
  /** The healthy service: flags of `service create`, or an action. False if `apply` creates it. */
  readonly given?: string | Action | false;
  /** It happens only to a stack's service. A row with a `remedy` runs for both kinds of service. */
  readonly isOfStack?: boolean;
  /** The hosts that the client sends to; by default all. */
  readonly entryHosts?: readonly string[];
  /** The client requests `/page` of `Subject.routedHost`, instead of a published port. */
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
  } & (Remedied | Advised);
}

/** The finding has a remedy that changes the service, and the test follows it as printed. */
interface Remedied {
  /** Its setting or action. */
  readonly remedy: string;
  /** For its placeholder. */
  readonly value?: string;
}

/** The finding advises in words. */
interface Advised {
  readonly advice: RegExp;
  readonly follow: Action;
}

type Why = NonNullable<Mishap['why']>;

const FIRST_PORT = 8100;

/** Declares a test for each mishap. `SWARM_MISHAPS=PATTERN` selects them by title. */
export function mishapSuite(
  mishaps: readonly Mishap[],
  { concurrency = 1, ...options }: LabOptions & { readonly concurrency?: number },
): void {
  const page = new ServicesPage();
  const selected = mishaps
    .flatMap(variantsOf)
    .filter(({ title }) => title.match(process.env['SWARM_MISHAPS'] ?? ''));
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
        const init = { t, lab, page, entryHosts, isRouted, port: FIRST_PORT + index };
        return run(mishap, isOfStack ? new StackSubject(init) : new Subject(init));
      });
    }
  });
}

function variantsOf(mishap: Mishap): Mishap[] {
  const { title, why, isOfStack } = mishap;
  if (isOfStack || !why || !('remedy' in why)) return [mishap];
  return [mishap, { ...mishap, title: `${title}, in a stack`, isOfStack: true }];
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
    if ('remedy' in why) await followRemedy(subject, finding, why);
    else assertExit(await why.follow(subject));
  }
  await subject.agreeOn(true);
  await converges(async () => assertExit(await subject.swarmctl(`why ${subject.name}`)));
  if (outage === 'none') assert.deepEqual(subject.prober.takeFailures(), []);
}

async function followRemedy(subject: Subject, finding: Finding, why: Remedied): Promise<void> {
  const remedy = remedyOf(finding, why) as ApiRemedy;
  const { placeholder } = remedy;
  const filled = (text: string): string =>
    placeholder ? text.replaceAll(placeholder, why.value ?? placeholder) : text;
  assertExit(
    await subject.follow(JSON.parse(filled(JSON.stringify(remedy))), filled(finding.advice)),
  );
  if (!(subject instanceof StackSubject)) return;
  await subject.agreeOn(true);
  // The next deploy must not undo the remedy.
  assertExit(await subject.deploy());
}

function remedyOf({ remedies }: Finding, { remedy }: Remedied): ApiRemedy | undefined {
  return remedies?.find(({ setting, action }) => setting === remedy || action === remedy);
}

function findingOf(subject: Subject, why: Why, isDown: boolean): Promise<Finding> {
  const { ref = subject.name, cause } = why;
  const advises = (finding: Finding): boolean =>
    'remedy' in why ? remedyOf(finding, why) !== undefined : why.advice.test(finding.advice);
  return converges(async () => {
    const { stdout, code } = await subject.swarmctl(`why --format json ${ref}`);
    const finding = (JSON.parse(stdout) as Diagnosis).findings.find(
      (each) => cause.test([each.summary, ...each.details].join(' ')) && advises(each),
    );
    assert.ok(
      finding,
      `no finding with ${cause} and ${'remedy' in why ? why.remedy : why.advice}: ${stdout}`,
    );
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
