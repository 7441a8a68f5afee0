// Judges a service from its user's commands and from snapshots. It imports nothing from the product.

import { isBusy, type Snapshot, type TaskView } from './snapshot.ts';
import {
  type Build,
  buildName,
  CLOSED_PORT,
  GOOD,
  natureOf,
  type Operation,
  type Release,
  releaseName,
  WRONG_PROTOCOL,
} from './steps.ts';

export type Check =
  | 'rejected release'
  | 'behind held'
  | 'rollback refused'
  | 'setting restarts'
  | 'new slot'
  | 'wrong target'
  | 'held alone'
  | 'good failed'
  | 'bad passed'
  | 'handover'
  | 'stuck';

/** One round of the leader's check, and the way of its verdict to the agent and back. */
const HELD_ALONE_MAX_MS = 2_000;
const SETTINGS: readonly Operation['kind'][] = [
  'scale',
  'label',
  'failure-action',
  'handover',
  'reap',
  'failover',
];

export class Oracle {
  readonly #fail: (check: Check, message: string) => void;
  #last: Snapshot;
  /** The command that the manager is carrying out, and the state that it met. */
  #command: { readonly operation: Operation; readonly before: Snapshot } | undefined;
  /** The last release that was reported as completed, or that a person chose. */
  #accepted: Release;
  /** By name: reported as failed, and not as completed since. */
  readonly #rejected = new Set<string>();
  /** A held release that had replaced every task. */
  #barrier: Release | undefined;
  /** The barrier that the last deploy met, since it may undo its own release. */
  #barrierOfDeploy: Release | undefined;
  /** While a rollback is the last write of a release: the tasks that it met. */
  #beforeRollback: ReadonlySet<string> | undefined;
  /** The tasks of a settled service, while only settings follow. */
  #steady: readonly TaskView[] = [];
  /** The user waived the check of the stored release. */
  #isUnchecked = false;
  /** It had nothing better to be compared with, or its failures are tolerated. */
  #isExcused = false;
  /** Another write has come between the stack's rollback and its end. */
  #isOvertaken = false;
  #heldAloneSince: number | undefined;

  constructor(first: Snapshot, fail: (check: Check, message: string) => void) {
    this.#last = first;
    this.#accepted = first.release;
    this.#fail = fail;
  }

  begin(operation: Operation): void {
    this.#command = { operation, before: this.#last };
    if (!SETTINGS.includes(operation.kind)) this.#steady = [];
    if (operation.kind === 'update' || operation.kind === 'rollback') this.#isOvertaken = true;
    if (operation.kind === 'deploy') this.#barrierOfDeploy = this.#barrier;
  }

  end(isRefused: boolean): void {
    const { operation } = this.#command!;
    if (!isRefused && this.#waivesCheck) this.#isUnchecked = true;
    if (!isRefused && ['update', 'deploy', 'restart'].includes(operation.kind))
      this.#beforeRollback = undefined;
    this.#command = undefined;
  }

  see(next: Snapshot): void {
    const last = this.#last;
    this.#last = next;
    if (!isSame(last.release, next.release)) this.#seeWrite(last);
    const isDown = (task: TaskView) =>
      task.serves && task.answer === 503 && runs(task, this.#accepted);
    this.#isExcused ||= next.continuesOnFailure || next.tasks.some(isDown);
    this.#seeOutcome(last);
    for (const task of next.tasks) {
      if (!last.tasks.some(({ id }) => id === task.id)) this.#seeNewTask(task, last);
      if (task.failedByResponses && this.#beforeRollback?.has(task.id) === false)
        this.#fail('rollback refused', `a task of ${buildName(task)} failed for its responses`);
    }
    this.#steady = this.#steady.filter(({ id }) =>
      next.tasks.some(
        (task) => task.id === id && (task.serves || next.replicas >= this.#steady.length),
      ),
    );
    this.#checkTargets();
    this.#checkHolds();
    this.#checkHandover(last);
  }

  /** What has yet to happen without the user, if anything. */
  get awaited(): string | undefined {
    const { release, replicas, tasks, successor, awaitsPromotion, update } = this.#last;
    if (successor && !successor.hasRoute && natureOf(successor.image) === 'good')
      return 'the handover';
    const wanted = tasks.filter(({ isWanted }) => isWanted);
    if (replicas === 0) return wanted.length > 0 ? 'the end of all tasks' : undefined;
    if (awaitsPromotion) return undefined;
    if (isBusy(this.#last)) return 'the end of the update';
    if (!wanted.every(canRun))
      return isPaused(update) || !canRun(release) ? undefined : 'the end of the broken tasks';
    if (!canRun(release) && wanted.length < replicas) return undefined;
    if (wanted.length !== replicas || !wanted.every(({ serves }) => serves))
      return `${replicas} running tasks`;
    const isCurrent = (task: TaskView) => runs(task, release) && task.protocol === release.protocol;
    const mustServe =
      !isPaused(update) && (isGood(release) || (this.#beforeRollback && canRun(release)));
    return mustServe && !wanted.every(isCurrent)
      ? `${releaseName(release)} in every slot`
      : undefined;
  }

  settled(): void {
    const wanted = this.#last.tasks.filter(({ isWanted }) => isWanted);
    // A crash loop makes new tasks by itself.
    const isSteady = ({ slot }: TaskView) =>
      wanted.every((task) => task.slot !== slot || (task.serves && canRun(task)));
    if (!isBusy(this.#last)) this.#steady = wanted.filter(isSteady);
  }

  get #waivesCheck(): boolean {
    const operation = this.#command?.operation;
    if (operation?.kind === 'stack-rollback') return operation.revision !== undefined;
    return operation !== undefined && 'skipsCheck' in operation && operation.skipsCheck === true;
  }

  #seeWrite(last: Snapshot): void {
    const { release, tasks } = this.#last;
    const { operation, before = last } = this.#command ?? {};
    const isWrite = operation?.kind === 'update' || operation?.kind === 'deploy';
    this.#steady = [];
    if (isWrite && isSame(release, { ...before.release, ...operation })) {
      this.#beforeRollback = undefined;
      this.#isUnchecked = false;
      this.#isExcused = !isGood(this.#accepted) || this.#barrier !== undefined;
      return;
    }
    const isNamed = operation?.kind === 'stack-rollback' && operation.revision !== undefined;
    if (!isNamed && this.#rejected.has(releaseName(release)))
      this.#fail('rejected release', `a rollback installed ${releaseName(release)}`);
    const isOfStack =
      operation?.kind === 'stack-rollback' && this.#last.update !== 'rollback_started';
    if (operation?.kind !== 'rollback' && !isOfStack) this.#seeAutomaticRollback(last);
    this.#accept(release);
    this.#beforeRollback = new Set(tasks.map(({ id }) => id));
  }

  #seeAutomaticRollback(last: Snapshot): void {
    const isOfStack = last.stack === 'rolling_back' && this.#last.update !== 'rollback_started';
    this.#isOvertaken ||= !isOfStack;
    if (this.#barrier && (!isOfStack || this.#barrier === this.#barrierOfDeploy))
      this.#fail('behind held', `an automatic rollback went behind ${releaseName(this.#barrier)}`);
    if (!isOfStack) this.#reject(last.release);
  }

  #seeOutcome(last: Snapshot): void {
    const { release, update, tasks, stack } = this.#last;
    const isNews = update !== last.update;
    if (isNews && isPaused(update)) this.#reject(release);
    if (isNews && update === 'completed' && tasks.some(({ serves }) => serves)) {
      const isJudged = !this.#isExcused && !this.#isUnchecked && !this.#waivesCheck;
      if (isBad(release) && isJudged && !isSame(release, this.#accepted))
        this.#fail('bad passed', `${releaseName(release)} was reported as completed`);
      this.#accept(release);
    }
    const wanted = tasks.filter(({ isWanted }) => isWanted);
    const hasReplacedAll =
      wanted.length > 0 && wanted.every((task) => runs(task, release) && task.hasStarted);
    if (update === 'paused' && hasReplacedAll && !runs(this.#accepted, release))
      this.#barrier ??= release;
    if (last.stack !== 'rolling_back') this.#isOvertaken = false;
    else if (stack === 'failed' && !this.#isOvertaken && this.#beforeRollback && canRun(release))
      this.#fail('rollback refused', 'the rollback of the stack failed');
  }

  #accept(release: Release): void {
    this.#accepted = release;
    this.#rejected.delete(releaseName(release));
    this.#barrier = undefined;
  }

  #reject(release: Release): void {
    const name = releaseName(release);
    if (this.#beforeRollback && canRun(release))
      this.#fail('rollback refused', `the rollback to ${name} failed`);
    // Without the check, a canary's visitors get the 503s of a migration.
    const isExposed = this.#isUnchecked && natureOf(release.image) === 'migrating';
    if (isGood(release) && !isExposed) this.#fail('good failed', `${name} was reported as failed`);
    if (!isSame(release, this.#accepted)) this.#rejected.add(name);
  }

  #seeNewTask(task: TaskView, last: Snapshot): void {
    const { release, update } = this.#last;
    if (this.#steady.some(({ slot }) => slot === task.slot))
      this.#fail('setting restarts', `slot ${task.slot} got a new task`);
    const isRejected =
      this.#rejected.has(releaseName(release)) &&
      runs(task, release) &&
      !runs(task, this.#accepted);
    const isRetried = update !== 'paused' && this.#steady.length === 0;
    const isNewSlot = !last.tasks.some(({ slot }) => slot === task.slot);
    const hasOldTask = last.tasks.some((one) => one.serves && runs(one, this.#accepted));
    if (isRejected && !isRetried && isNewSlot && hasOldTask)
      this.#fail('new slot', `slot ${task.slot} got the rejected ${buildName(task)}`);
  }

  #checkTargets(): void {
    const { tasks, release, update } = this.#last;
    if (update !== 'paused' || !isGood(this.#accepted) || runs(release, this.#accepted)) return;
    if (
      tasks.some(
        (task) => task.serves && runs(task, this.#accepted) && task.protocol === WRONG_PROTOCOL,
      )
    )
      this.#fail('wrong target', 'a task of the accepted release got the rejected target');
  }

  #checkHolds(): void {
    const { tasks, now } = this.#last;
    const isAlone = tasks.some(({ isHeld }) => isHeld) && !tasks.some(({ serves }) => serves);
    const hasLeader = this.#command?.operation.kind !== 'failover';
    this.#heldAloneSince = isAlone && hasLeader ? (this.#heldAloneSince ?? now) : undefined;
    if (now - (this.#heldAloneSince ?? now) > HELD_ALONE_MAX_MS)
      this.#fail('held alone', 'a task is kept from clients while no other serves');
  }

  #checkHandover(last: Snapshot): void {
    const { successor } = this.#last;
    if (!successor?.hasRoute || last.successor?.hasRoute || natureOf(successor.image) === 'good')
      return;
    const serving = last.tasks.filter(({ serves }) => serves);
    if (serving.length > 0 && serving.every(({ answer }) => answer === 200))
      this.#fail('handover', `${successor.image} took the route of a working service`);
  }
}

function isSame(a: Release, b: Release): boolean {
  return runs(a, b) && a.protocol === b.protocol;
}

function runs(task: Build, release: Build): boolean {
  return buildName(task) === buildName(release);
}

function isPaused(update: Snapshot['update']): boolean {
  return update === 'paused' || update === 'rollback_paused';
}

/** Its tasks stay up and listen, whatever they answer. */
function canRun({ image, port }: Build): boolean {
  return port !== CLOSED_PORT && !['crash', 'not-listening'].includes(natureOf(image));
}

function isGood(release: Release): boolean {
  return (
    canRun(release) &&
    release.protocol !== WRONG_PROTOCOL &&
    GOOD.some((nature) => nature === natureOf(release.image))
  );
}

/** A reachable `api` is neither good nor bad: its predecessor and its visitors decide. */
function isBad(release: Release): boolean {
  return !isGood(natureOf(release.image) === 'api' ? { ...release, image: 'good:0' } : release);
}
