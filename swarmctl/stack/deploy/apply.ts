import { setTimeout as delay } from 'node:timers/promises';
import { type Command, InvalidArgumentError } from 'commander';
import type { Finding } from '../../../common/api/health/findings.ts';
import type {
  StackApplyOptions,
  StackObject,
  StackPlan,
  StackState,
} from '../../../common/api/stacks/stack.ts';
import { notableData } from '../../../common/stacks/data-text.ts';
import { dataLines, planLines } from '../../../common/stacks/plan-lines.ts';
import { CliError } from '../../base/cli-error.ts';
import { isNotFound } from '../../client/client.ts';
import { Reconnect } from '../../client/poll.ts';
import { parseDuration } from '../../options/parse.ts';
import { type Context, describeError, print } from '../../output/context.ts';
import { jsonLines } from '../../output/json-lines.ts';
import { Lines } from '../../output/lines.ts';
import { escapeLine } from '../../output/text-output.ts';
import { CANARY_POLL_MS } from '../../service/progress/canary-watch.ts';
import { warnOfCutRequests } from '../../service/progress/cut-requests.ts';
import { checkServing } from '../../service/progress/serving.ts';
import { untilLoaded, waitForRoutes } from '../../service/route-wait.ts';
import { requireSite, SiteError } from '../../service/site.ts';
import { revisionsOf, stackFilter, stackPath } from '../api.ts';
import { awaitRollback, examine, type Failure, failureLines } from '../failure-report.ts';
import { progressLines } from '../progress-lines.ts';
import { StackCanaries } from './canaries.ts';
import { outcomeOf, type Rollbacks } from './outcome.ts';
import { reportVerdict } from './verdict.ts';

/** The flags that `stack deploy` and `stack rollback` share. */
export interface ApplyFlags {
  readonly detach?: boolean;
  readonly dryRun?: boolean;
  readonly quiet?: boolean;
  /** The deploy of `stack run`, which may be about to repair the site. */
  readonly isOnDemand?: boolean;
  readonly skipResponseCheck?: boolean;
  readonly rollbackOnFailure?: boolean;
  /** Seconds. */
  readonly timeout?: number;
}

interface Warning {
  /** Stays the same when the wording changes. */
  readonly key: string;
  readonly text: string;
}

/** More would scroll the first causes off the screen. */
const EXPLAINED_FAILURES_MAX = 5;
const DEFAULT_ROWS = 24;

const UNDER_WAY: readonly StackState[] = ['deploying', 'rolling-back'];

const isUnderWay = ({ State }: StackObject): boolean => UNDER_WAY.includes(State);

export function addApplyOptions(command: Command): Command {
  return command
    .option('--dry-run', 'print the plan, and change nothing')
    .option('-d, --detach', 'return without waiting for the services to become healthy')
    .option(
      '--timeout <duration>',
      'how long a service may make no progress before it fails (default: 5m)',
      parseTimeout,
    )
    .option('-q, --quiet', 'print only warnings and errors');
}

export function applyOptions({ dryRun, timeout }: ApplyFlags): StackApplyOptions {
  return { ...(dryRun && { DryRun: true }), ...(timeout !== undefined && { Timeout: timeout }) };
}

/** Prints the plan that the managers accepted, and follows it to its end. Throws unless all is healthy. */
export async function followPlan(
  context: Context,
  name: string,
  plan: StackPlan,
  flags: ApplyFlags,
): Promise<void> {
  const { Changes, Revision, RollbackOf, Warnings } = plan;
  const say = (text: string) => (flags.quiet && !flags.dryRun ? undefined : print(context, text));
  if (RollbackOf) say(`The rollback restores revision ${RollbackOf} of stack ${name}.`);
  for (const warning of Warnings) context.err.write(`WARNING: ${escapeLine(warning)}\n`);
  if (Changes.length === 0) say(`Stack ${name} has no changes.`);
  else
    say(
      [
        `Plan for stack ${name}:`,
        ...planLines(Changes, { verbose: flags.dryRun, stack: name }),
      ].join('\n'),
    );
  const data = flags.dryRun ? (plan.Data ?? []) : notableData(plan);
  if (data.length > 0) say(['Data:', ...dataLines(data)].join('\n'));
  if (flags.dryRun) return;
  if (flags.detach) {
    if (Changes.length > 0) say(`The managers are applying revision ${Revision}.`);
    return;
  }
  const rollbackOnFailure = Boolean(flags.rollbackOnFailure) && Changes.length > 0;
  await followRevision(context, name, Revision, { ...flags, rollbackOnFailure });
}

/** Follows a rollout to its end, or until it awaits the promotion of a canary. */
export async function followRevision(
  context: Context,
  name: string,
  revision: number,
  flags: ApplyFlags,
): Promise<void> {
  const say = (text: string) => (flags.quiet ? undefined : print(context, text));
  // The managers check the site only at the end of a deploy.
  const confirm = (done: string, clients = false) =>
    requireSite(context, { stack: name, clients }, { done, isRepair: true, quiet: flags.quiet });
  const stack = await waitUntilDeployed(context, name, revision, flags).catch(
    async (error: unknown) => {
      // A rollback must be in effect too when the command ends.
      await untilLoaded(context, [`stack=${name}`]).catch(() => {});
      throw error;
    },
  );
  if (stack && isUnderWay(stack)) {
    await untilLoaded(context, [`stack=${name}`]);
    if (!flags.skipResponseCheck) await confirm(`revision ${revision} awaits a promotion`);
    return say(`Revision ${revision} of stack ${name} continues after the promotion.`);
  }
  const faulty = stack?.Services.flatMap(({ ID, Warning }) => (Warning && ID) || []) ?? [];
  const shown: Finding[] = [];
  for (const id of faulty) shown.push(...(await checkServing(context, id)));
  if (stack?.State === 'rolled-back') await confirm(`stack ${name} is rolled back`);
  await waitForRoutes(context, {
    answers: stack?.Answers ?? [],
    // With few clients, an entry node may report just after the site check.
    onFailingRequests: async () => {
      if (stack?.State === 'deployed' && !flags.isOnDemand && !flags.skipResponseCheck)
        await confirm(`revision ${revision} is deployed`, true).catch((error: unknown) =>
          failLate(context, stack, error, flags),
        );
    },
    filters: [`stack=${name}`],
    outcome: 'The stack stays deployed.',
    quiet: flags.quiet,
    isRequired: () => true,
    isScaledToZero: ({ ServiceID }) =>
      stack?.Services.find(({ ID }) => ID === ServiceID)?.Desired === 0,
  });
  shown.push(...(await warnOfCutRequests(context, stackFilter(name), flags)));
  const stopped =
    stack?.Services.filter(({ State }) => State === 'stopped').map(({ Key }) => Key) ?? [];
  if (stopped.length > 0) say(escapeLine(`Stopped services: ${stopped.join(', ')}`));
  const outcome =
    stack && !flags.isOnDemand ? await reportVerdict(context, stack, shown) : 'deployed';
  say(`Stack ${name} is ${outcome} at revision ${revision}.`);
}

/** The managers have passed the revision, so the rollback is up to the client. */
async function failLate(
  context: Context,
  { Name, Revision }: StackObject,
  error: unknown,
  flags: ApplyFlags,
): Promise<never> {
  if (!(error instanceof SiteError) || !flags.rollbackOnFailure) throw error;
  context.err.write(`${error.message}\n`);
  const body: StackApplyOptions = { BaseRevision: Revision };
  await followPlan(
    context,
    Name,
    await context.api.post<StackPlan>(stackPath(Name, 'rollback'), { body }),
    flags,
  );
  throw new CliError(`\nRevision ${Revision} of stack ${Name} failed, and was rolled back.`);
}

/** Resolves with the stack, unless a later revision has replaced this one. */
async function waitUntilDeployed(
  context: Context,
  name: string,
  revision: number,
  flags: ApplyFlags,
): Promise<StackObject | undefined> {
  const screen = new Lines(context, flags);
  const rows = context.isTerminal ? (context.out.raw.rows || DEFAULT_ROWS) - 2 : undefined;
  const failures = new Map<string, Promise<Failure>>();
  const canaries = new StackCanaries(context, screen);
  const warned = new Set<string>();
  const warnOnce = ({ key, text }: Warning) => {
    if (warned.has(key)) return;
    warned.add(key);
    screen.log([]);
    context.err.write(`WARNING: ${escapeLine(text)}\n`);
  };
  let hasProgress = false;
  let followed = revision;
  for await (const stack of watchStack(context, name, revision)) {
    if (stack.Revision > followed) {
      if (await endedWell(context, stack, revision, followed)) break;
      followed = stack.Revision;
    }
    for (const service of stack.Services) {
      if (service.State !== 'failed' || failures.has(service.Key)) continue;
      if (failures.size < EXPLAINED_FAILURES_MAX)
        failures.set(service.Key, examine(context, service));
    }
    hasProgress ||= isUnderWay(stack);
    if (hasProgress) checkWarnings(stack).forEach(warnOnce);
    const heading = followed > revision ? ['Rolling back:'] : ['Services:'];
    const live = (await canaries.next(stack)).slice(0, rows && Math.floor(rows / 2));
    if (stack.Pending) live.push(`Checking the site: ${stack.Pending}`);
    if (hasProgress)
      screen.show([...heading, ...progressLines(stack, rows && rows - live.length), ...live]);
    const isHeld = canaries.awaitsPromotion && followed === revision;
    if (isUnderWay(stack) && !isHeld) continue;
    if (hasProgress) await canaries.warnOfSkipped(name, revision);
    if (stack.State !== 'failed' && followed === revision) return stack;
    const reports = canaries.failures();
    const rollbacks: Rollbacks = { completed: [], paused: [] };
    const revisions = await revisionsOf(context, name).catch(() => []);
    const since = revisions.find(({ Revision }) => Revision === revision)?.CreatedAt;
    for (const failure of await Promise.all(failures.values())) {
      const { Key, ID = Key } = failure.service;
      const onWait = () => screen.show([escapeLine(`Waiting for the rollback of ${Key}...`)]);
      const end =
        stack.State === 'failed' && (await awaitRollback(context, failure, since, onWait));
      if (end) rollbacks[end].push(Key);
      reports.set(ID, await failureLines(context, failure, reports.get(ID)));
    }
    for (const lines of reports.values()) context.err.write(`\n${lines.join('\n')}\n`);
    if (stack.Advice)
      context.err.write(
        `\nThe site check failed: ${escapeLine(stack.Message ?? '')}\n${escapeLine(stack.Advice)}\n`,
      );
    else if (reports.size === 0 && stack.Message)
      context.err.write(`${escapeLine(stack.Message)}\n`);
    if (stack.State === 'rolled-back' || rollbacks.completed.length > 0) {
      const change = { done: 'The rollback has ended', isRepair: true, quiet: flags.quiet };
      await requireSite(context, { stack: name }, change).catch((error: unknown) =>
        context.err.write(`\n${describeError(error)}\n`),
      );
    }
    throw new CliError(`\n${escapeLine(outcomeOf(stack, revisions, revision, rollbacks))}`);
  }
  return undefined;
}

function checkWarnings(stack: StackObject): Warning[] {
  return stack.Services.flatMap(({ Key, ExposedAnswer, CheckWarning }) => {
    if (ExposedAnswer) {
      const text = `clients already reach the new release of ${Key}: ${ExposedAnswer}. It may still be starting. To go back now, run "swarmctl stack rollback ${stack.Name}".`;
      return { key: `exposed ${Key}`, text };
    }
    if (!CheckWarning || isUnderWay(stack)) return [];
    return { key: `passed ${Key}`, text: `service ${Key}: ${CheckWarning}` };
  });
}

/** The stack has moved on. False if that is the automatic rollback of `revision`; throws if another deploy took over. */
async function endedWell(
  context: Context,
  stack: StackObject,
  revision: number,
  followed: number,
): Promise<boolean> {
  const revisions = await revisionsOf(context, stack.Name);
  const find = (number: number) => revisions.find(({ Revision }) => Revision === number);
  const ours = find(revision);
  if (ours?.State === 'deployed') return true;
  const isRollback = find(stack.Revision)?.RollbackOf !== undefined;
  if (ours?.State === 'failed' && isRollback && followed === revision) return false;
  const outcome = ours?.State === 'failed' ? `failed (${ours.Message}) and was` : 'was';
  throw new CliError(
    escapeLine(
      `revision ${revision} of stack ${stack.Name} ${outcome} superseded by revision ${stack.Revision}`,
    ),
  );
}

export function parseTimeout(value: string): number {
  const seconds = Math.ceil(/^\d+$/.test(value) ? Number(value) : parseDuration(value) / 1e9);
  if (seconds > 0) return seconds;
  throw new InvalidArgumentError(`"${value}" must be positive.`);
}

/** Yields a stack's status from `revision` on, reconnecting until the caller stops or the stack is removed. */
async function* watchStack(
  context: Context,
  name: string,
  revision: number,
): AsyncGenerator<StackObject, never> {
  const reconnect = new Reconnect();
  const removed = new CliError(`stack ${name} was removed while it was being deployed`);
  for (;;) {
    let failure: unknown = new CliError('the daemon ended the stream');
    try {
      const answer = await context.api.stream('GET', stackPath(name), { query: { watch: 1 } });
      for await (const stack of jsonLines<StackObject>(answer)) {
        if (stack.State === 'removing') throw removed;
        // A manager that has just restarted may lag behind.
        if (stack.Revision < revision) continue;
        reconnect.reset();
        yield stack;
        // A canary's figures change without a change of the stack, so it is polled.
        if (stack.Services.some(({ CanaryID }) => CanaryID)) {
          await delay(CANARY_POLL_MS);
          break;
        }
      }
    } catch (error) {
      if (error === removed || isNotFound(error)) throw removed;
      failure = error;
    }
    await reconnect.after(failure).catch((error: unknown) => {
      throw new CliError(
        `lost track of stack ${name}: ${describeError(error)}\n` +
          `The managers continue the deploy; "swarmctl stack ls" shows its state.`,
      );
    });
  }
}
