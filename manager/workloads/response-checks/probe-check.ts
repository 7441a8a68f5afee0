import { type Route, routeName } from '../../../common/edge/routes/route.ts';
import type { AcceptedAnswers } from '../../../proto/gen/swarm/releases.ts';
import { UNAVAILABLE_FACTOR } from '../../model/thresholds.ts';
import { type Answer, type Ask, GRADES, type Subject } from './probe.ts';

/** Gossip brings a new task's address to the leader well within this time. */
const UNREACHABLE_MS = 5_000;

/** One route on the new version, and on the tasks that it is compared with. */
export interface Comparison {
  readonly route: Route;
  /** Undefined while the task has no address. */
  readonly subject: Subject | undefined;
  readonly controls: readonly Subject[];
}

export type ProbeVerdict =
  | { readonly kind: 'pending' | 'passed' }
  /** `doubted`: only the route's own path is missing, or nothing compares, so clients' requests may overrule that. */
  | { readonly kind: 'failed' | 'doubted' | 'unreachable'; readonly failure: string };

interface Regression {
  readonly name: string;
  readonly answer: Answer;
  /** Undefined if the old version could not be asked. */
  readonly before: Answer | undefined;
  /** Whether `before` is of a task that still runs. */
  readonly hasControl: boolean;
}

/** Asks a new version until it answers each route no worse than the old one, or its time is up. */
export class ProbeCheck {
  /** By route name: what the old version answered last. */
  readonly #baselines = new Map<string, Answer>();
  /** Likewise for the new version. */
  readonly #answers = new Map<string, Answer>();
  readonly #passed = new Set<string>();

  constructor(accepted?: AcceptedAnswers) {
    for (const { route, grade, text } of accepted?.answers ?? [])
      this.#baselines.set(route, { grade: grade as Answer['grade'], text });
  }

  /** What the next check is to compare with, if no task can be asked. */
  acceptedAnswers(hasPassed: boolean): Map<string, Answer> {
    return new Map([...this.#baselines, ...(hasPassed ? this.#answers : [])]);
  }

  async rememberControls(ask: Ask, comparisons: readonly Comparison[]): Promise<void> {
    for (const { route, controls } of comparisons) {
      const answer = controls[0] && (await ask(controls[0]));
      if (typeof answer === 'object') this.#baselines.set(routeName(route), answer);
    }
  }

  /** One attempt, which begins `elapsedMs` after the first. */
  async attempt(
    ask: Ask,
    comparisons: readonly Comparison[],
    { elapsedMs, timeoutMs }: { readonly elapsedMs: number; readonly timeoutMs: number },
  ): Promise<ProbeVerdict> {
    const results = await Promise.all(comparisons.map((one) => this.#compare(ask, one)));
    const regressions = results.filter((result) => typeof result === 'object');
    const seconds = Math.round(elapsedMs / 1_000);
    if (regressions.length === 0) {
      const cutOff = comparisons[results.indexOf('unreachable')];
      if (!cutOff) return { kind: 'passed' };
      if (elapsedMs < UNREACHABLE_MS) return { kind: 'pending' };
      // If the leader reaches no other task either, it knows nothing about this one.
      const [control] = cutOff.controls;
      if (!control || (await ask(control)) === 'unreachable') return { kind: 'passed' };
      const failure = `the new task was unreachable on the ingress network for ${seconds}s, unlike the old one`;
      return elapsedMs < timeoutMs ? { kind: 'pending' } : { kind: 'unreachable', failure };
    }
    const [worst] = regressions.sort((a, b) => b.answer.grade - a.answer.grade) as [Regression];
    const { name, answer, before, hasControl } = worst;
    if (elapsedMs < timeoutMs * (answer.isUnavailable || !hasControl ? UNAVAILABLE_FACTOR : 1))
      return { kind: 'pending' };
    const comparison = before
      ? `${before.text} from the old one`
      : 'no old task could be compared with it';
    const failure = `a request to ${name} got ${answer.text} from the new version for ${seconds}s, and ${comparison}`;
    return { kind: !before || answer.grade === GRADES.missing ? 'doubted' : 'failed', failure };
  }

  async #compare(
    ask: Ask,
    { route, subject, controls }: Comparison,
  ): Promise<Regression | 'unreachable' | 'passed'> {
    const name = routeName(route);
    if (!subject || this.#passed.has(name)) return 'passed';
    const answer = await ask(subject);
    if (answer === 'unreachable') return answer;
    if (answer !== 'refused') this.#answers.set(name, answer);
    // Whether a task must listen is the listen timeout's matter.
    if (answer !== 'refused' && answer.grade !== GRADES.fine) {
      const control = await worstOf(ask, controls, answer);
      if (control) this.#baselines.set(name, control);
      const before = this.#baselines.get(name);
      // Many applications have no page at their root, but few answer it with an error.
      if ((before?.grade ?? GRADES.missing) < answer.grade)
        return { name, answer, before, hasControl: !!control };
    }
    this.#passed.add(name);
    return 'passed';
  }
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
    if (typeof answer === 'object' && answer.grade >= subject.grade) answer = await ask(control);
    if (typeof answer === 'object' && answer.grade >= (worst?.grade ?? 0)) worst = answer;
  }
  return worst;
}
