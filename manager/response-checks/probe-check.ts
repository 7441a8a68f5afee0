import { type Route, routeName } from '../../common/routes/route.ts';
import { UNAVAILABLE_FACTOR } from '../model/health/thresholds.ts';
import { type Answer, type Ask, GRADES, type Target } from './probe.ts';

/** Gossip brings a new task's address to the leader well within this time. */
const UNREACHABLE_MS = 5_000;

/** One route on the new version, and on the tasks that it is compared with. */
export interface Comparison {
  readonly route: Route;
  /** Undefined while the task has no address. */
  readonly subject: Target | undefined;
  readonly controls: readonly Target[];
}

export type ProbeVerdict =
  | { readonly kind: 'pending' | 'passed' }
  /** `doubted`: only the route's own path is missing, so clients' requests may overrule that. */
  | { readonly kind: 'failed' | 'doubted'; readonly failure: string };

interface Regression {
  readonly name: string;
  readonly answer: Answer;
  readonly before: Answer;
  /** Whether `before` is of a task that still runs. */
  readonly hasControl: boolean;
}

/** Asks a new version until it answers each route no worse than the old one, or its time is up. */
export class ProbeCheck {
  /** By route name: what the old version answered before it was stopped. */
  readonly #baselines = new Map<string, Answer>();
  readonly #passed = new Set<string>();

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
    if (regressions.length === 0) {
      // A network that fails is not the release's fault.
      const mayConnect = results.includes('unreachable') && elapsedMs < UNREACHABLE_MS;
      return { kind: mayConnect ? 'pending' : 'passed' };
    }
    const [worst] = regressions.sort((a, b) => b.answer.grade - a.answer.grade) as [Regression];
    const { name, answer, before, hasControl } = worst;
    if (elapsedMs < timeoutMs * (answer.isUnavailable || !hasControl ? UNAVAILABLE_FACTOR : 1))
      return { kind: 'pending' };
    const failure = `a request to ${name} got ${answer.text} from the new version for ${Math.round(elapsedMs / 1_000)}s, and ${before.text} from the old one`;
    return { kind: answer.grade === GRADES.missing ? 'doubted' : 'failed', failure };
  }

  async #compare(
    ask: Ask,
    { route, subject, controls }: Comparison,
  ): Promise<Regression | 'unreachable' | 'passed'> {
    const name = routeName(route);
    if (!subject || this.#passed.has(name)) return 'passed';
    const answer = await ask(subject);
    if (answer === 'unreachable') return answer;
    // Whether a task must listen is the listen timeout's matter.
    if (answer !== 'refused' && answer.grade !== GRADES.fine) {
      const control = await worstOf(ask, controls, answer);
      const before = control ?? this.#baselines.get(name);
      if (before && before.grade < answer.grade)
        return { name, answer, before, hasControl: !!control };
    }
    this.#passed.add(name);
    return 'passed';
  }
}

/** A control that fails is asked again, so that one background error does not excuse a release. */
async function worstOf(
  ask: Ask,
  controls: readonly Target[],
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
