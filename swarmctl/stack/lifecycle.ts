import type { StackMember } from '../../common/api/stacks/commands.ts';
import type { StackObject } from '../../common/api/stacks/stack.ts';
import { CliError } from '../base/cli-error.ts';
import { poll } from '../client/poll.ts';
import type { Context } from '../output/context.ts';
import { Lines } from '../output/lines.ts';
import { escapeLine } from '../output/text-output.ts';
import { OutcomeFollower } from '../service/progress/outcome.ts';
import { explainOldDaemon, stackPath } from './api.ts';
import { examine, failureLines } from './failure-report.ts';
import { type Actions, dueMembers, isSettled, isStopped } from './lifecycle-plan.ts';
import { requireMember } from './members.ts';
import { progressLines } from './progress-lines.ts';

export interface WaitFlags {
  readonly quiet?: boolean;
  /** Seconds. */
  readonly waitTimeout?: number;
}

const DEFAULT_TIMEOUT_SECONDS = 300;

export function fetchMembers(context: Context, stack: string): Promise<StackMember[]> {
  return context.api.get<StackMember[]>(stackPath(stack, 'services')).catch(explainOldDaemon);
}

/** The key of a deployed service, which also stands for its sidecars. */
export function serviceKey(stack: StackObject, word: string): string {
  const { ID, Key, Name } = requireMember(stack, word);
  if (!ID) throw new CliError(`service ${Name} is not deployed: run "swarmctl stack deploy"`);
  return Key;
}

/** Sends the actions in dependency order, and resolves with their services. Throws unless all succeed. */
export async function applyActions(
  context: Context,
  stack: string,
  actions: Actions,
  flags: WaitFlags,
): Promise<StackMember[]> {
  const screen = new Lines(context, flags);
  const rows = context.isTerminal && context.out.raw.rows ? context.out.raw.rows - 2 : undefined;
  const answers = poll(() => fetchMembers(context, stack));
  const follower = new OutcomeFollower(context.api, { stack, since: 'now' });
  const sent = new Set<string>();
  let progress = { text: '', at: 0 };
  for (;;) {
    const members = (await answers.next()).value.filter(({ Key }) => actions.has(Key));
    if (members.length < actions.size)
      throw new CliError(`a service of stack ${stack} was removed meanwhile`);
    const begun = members.filter(({ Key }) => sent.has(Key));
    const undone = begun.find((one) => isStopped(one) !== (actions.get(one.Key) === 'stop'));
    if (undone)
      throw new CliError(
        `another client has ${isStopped(undone) ? 'stopped' : 'started'} ${undone.Name}`,
      );
    const waiting = { State: 'waiting', Message: '' } as const;
    const Services = members.map((one) => (sent.has(one.Key) ? one : { ...one, ...waiting }));
    if (sent.size > 0) screen.show(progressLines({ Services }, rows));
    const due = dueMembers(actions, members, sent);
    for (const { ID, Key } of due) {
      await context.api.post(`/services/${ID}/${actions.get(Key)}`);
      sent.add(Key);
      follower.renewGrace();
    }
    if (due.length > 0) continue;
    const open = begun.filter((one) => !isSettled(actions.get(one.Key), one));
    if (open.length === 0 && sent.size === actions.size) return members;

    const text = begun.map(({ State, UpToDate, Unplaced }) => [State, UpToDate, Unplaced]).join();
    if (text !== progress.text) progress = { text, at: performance.now() };
    const seconds = (performance.now() - progress.at) / 1_000;
    // The poll of the members reports a daemon that stays unreachable.
    const outcomes = await follower.next().catch(() => []);
    const isHopeless = ({ ID, State }: StackMember) =>
      State === 'failed' || outcomes.some(({ id, isFinal }) => id === ID && isFinal);
    const isLate = seconds > (flags.waitTimeout ?? DEFAULT_TIMEOUT_SECONDS);
    if (isLate || (open.length > 0 && open.every(isHopeless)))
      throw await failure(
        context,
        open.map((member) => (isHopeless(member) ? member : timedOut(member))),
        members.filter(({ Key }) => !sent.has(Key)),
      );
  }
}

function timedOut(member: StackMember): StackMember {
  return { ...member, Message: `timed out: ${member.Message ?? member.State}` };
}

async function failure(
  context: Context,
  failed: readonly StackMember[],
  skipped: readonly StackMember[],
): Promise<CliError> {
  const lines: string[] = [];
  for (const member of failed) {
    const { State, Message = State } = member;

    lines.push(...(await failureLines(context, await examine(context, { ...member, Message }))));
  }
  if (skipped.length > 0)
    lines.push(escapeLine(`Left as they were: ${skipped.map(({ Key }) => Key).join(', ')}.`));
  return new CliError(lines.join('\n'));
}
