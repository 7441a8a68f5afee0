import type { Route } from '../../../common/edge/routes/route.ts';
import type { AcceptedAnswers } from '../../../proto/gen/swarm/releases.ts';
import type { ProbeLimits } from '../../model/routes/response-check.ts';
import { type Answer, type Ask, GRADES, probeName, rankOf, type Subject } from './probe.ts';

/** Gossip brings a new task's address to the leader well within this time. */
const UNREACHABLE_MS = 5_000;
const PENDING: ProbeVerdict = { kind: 'pending', failure: '' };

/** One route on the new version, and on the tasks that it is compared with. */
export interface Comparison {
  readonly route: Route;
  /** The route whose answers it must match, if that has another host. */
  readonly former?: Route | undefined;
  /** Undefined while the task has no address. */
  readonly subject: Subject | undefined;
  readonly controls: readonly Subject[];
  /** A site may answer every path, and an API that takes over part of it have no page at its root. */
  readonly mayLackPage?: boolean;
}

export interface ProbeVerdict {
  readonly kind: 'pending' | 'passed' | 'failed' | 'unreachable';
  /** Empty while nothing speaks against the new version. */
  readonly failure: string;
  readonly regression?: Regression;
}

interface Regression {
  readonly name: string;
  readonly answer: Answer;
  /** Undefined if the old version could not be asked. */
  readonly before: Answer | undefined;
}

/** Asks a new version until it answers each route no worse than the old one, or its time is up. */
export class ProbeCheck {
  /** By probe name: what the old version answered last. */
  readonly baselines: Map<string, Answer>;
  /** The answers with which the new version has passed. */
  readonly answers = new Map<string, Answer>();
  warning: string | undefined;
  #startedAt: number | undefined;
  #wrongSince: number | undefined;

  constructor(accepted?: AcceptedAnswers) {
    this.baselines = new Map(accepted?.answers.map(({ route, ...answer }) => [route, answer]));
  }

  async rememberControls(ask: Ask, comparisons: readonly Comparison[]): Promise<void> {
    for (const { route, former = route, controls } of comparisons) {
      const answer = controls[0] && (await ask(controls[0]));
      if (isAnswer(answer)) this.baselines.set(probeName(former), answer);
    }
  }

  /** `now` is monotonic. */
  async attempt(
    ask: Ask,
    comparisons: readonly Comparison[],
    limits: ProbeLimits,
    now: number,
  ): Promise<ProbeVerdict> {
    this.#startedAt ??= now;
    const elapsedMs = now - this.#startedAt;
    const during = ` for ${Math.round((now - (this.#wrongSince ?? this.#startedAt)) / 1_000)}s`;
    const results = await Promise.all(comparisons.map((one) => this.#compare(ask, one, limits)));
    const [regression] = results
      .filter((result) => typeof result === 'object')
      .sort((a, b) => rankOf(b.answer) - rankOf(a.answer));
    if (!regression) {
      const cutOff = comparisons[results.indexOf('unreachable')];
      if (cutOff && elapsedMs < UNREACHABLE_MS) return PENDING;
      // If the leader reaches no other task either, it knows nothing about this one.
      const control = cutOff?.controls[0];
      if (!control || (await ask(control)) === 'unreachable')
        return { kind: 'passed', failure: '' };
      const failure = `the new task was unreachable on the ingress network${during}, unlike the old one`;
      return elapsedMs < limits.wrong ? PENDING : { kind: 'unreachable', failure };
    }
    const { limit } = regression.answer;
    this.#wrongSince = limit ? undefined : (this.#wrongSince ?? now);
    const isOver =
      elapsedMs >= limits[limit ?? 'starting'] ||
      now - (this.#wrongSince ?? Infinity) >= limits.wrong;
    const failure = describe(regression, isOver ? during : '');
    return { kind: isOver ? 'failed' : 'pending', failure, regression };
  }

  async #compare(
    ask: Ask,
    { route, former = route, subject, controls, mayLackPage }: Comparison,
    limits: ProbeLimits,
  ): Promise<Regression | 'unreachable' | 'passed'> {
    const name = probeName(route);
    if (!subject || this.answers.has(name)) return 'passed';
    const answer = await ask(subject);
    if (answer === 'unreachable') return answer;
    const control = rankOf(answer) > 0 && (await worstOf(ask, controls, answer));
    if (control) this.baselines.set(probeName(former), control);
    const before = this.baselines.get(probeName(former));
    const regression = { name, answer, before };
    if (answer.limit === 'closed')
      return limits.closed > 0 && (before || subject.mustListen) ? regression : 'passed';
    // Many applications have no page at their root, but few answer it with an error.
    // A new route beside known ones may also be an endpoint that refuses a plain request.
    const isPlausible = rankOf(answer) <= GRADES.missing || this.baselines.size > 0;
    const isExcused = answer.grade < GRADES.broken && (mayLackPage || (!before && isPlausible));
    const isWorse = !isExcused && (!before || !excuses(before, answer));
    if (isWorse && answer.grade > GRADES.fine) return regression;
    if (isWorse || rankOf(answer) > GRADES.missing) this.warning = describe(regression);
    else if (route.checkPath && answer.grade === GRADES.missing)
      this.warning = `the check path ${name} answers ${answer.text}, which proves nothing`;
    this.answers.set(name, answer);
    return 'passed';
  }
}

/** A maintenance page says nothing of the application behind it, so it excuses no error but another one. */
function excuses(before: Answer, answer: Answer): boolean {
  const isMaintenance = before.text === '503' && !answer.limit;
  return rankOf(answer) <= (isMaintenance ? GRADES.missing : rankOf(before));
}

function describe({ name, answer, before }: Regression, during = ''): string {
  const old = before ? `${before.text} from the old one` : 'no old task could be compared with it';
  return `a request to ${name} got ${answer.text} from the new version${during}, and ${old}`;
}

function isAnswer(answer: Answer | 'unreachable' | undefined): answer is Answer {
  return typeof answer === 'object' && answer.limit !== 'closed';
}

/** A control that fails is asked again, so that one background error does not excuse a release. */
async function worstOf(
  ask: Ask,
  controls: readonly Subject[],
  subject: Answer,
): Promise<Answer | undefined> {
  let worst: Answer | undefined;
  for (const control of controls) {
    let answer = await ask(control);
    if (isAnswer(answer) && rankOf(answer) >= rankOf(subject)) answer = await ask(control);
    if (isAnswer(answer) && rankOf(answer) >= rankOf(worst ?? answer)) worst = answer;
  }
  return worst;
}
