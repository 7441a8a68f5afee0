import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage } from '../../../common/base/errors.ts';
import { type Attempt, longestOutage } from './outages.ts';

/** Something that is asked again and again, each time over a new connection. */
export interface Probe {
  /** Unique among those of a load. */
  readonly name: string;
  /** Rejects when there was no answer. */
  readonly ask: () => Promise<unknown>;
}

interface Question extends Attempt {
  readonly beganAt: number;
  ok: boolean;
  ended: boolean;
  error?: string;
}

const PACE_MS = 100;
/** How often it is looked whether this process gets a processor, and from when on it is late. */
const WATCH_MS = 50;
const LATE_MS = 200;

/**
 * A light, steady load: each probe is asked every `paceMs`, whatever became of the questions before.
 * Times are those of performance.now(). What is still waiting for its answer counts neither as answered
 * nor as failed; nor does a failure while this process itself was kept from its work.
 */
export class Load {
  readonly #paceMs: number;
  readonly #questions = new Map<string, Question[]>();
  readonly #underWay = new Set<Promise<void>>();
  readonly #stop = new AbortController();
  readonly #loops: readonly Promise<void>[];
  #lateAt = Number.NEGATIVE_INFINITY;

  constructor(probes: readonly Probe[], { paceMs = PACE_MS, lateMs = LATE_MS } = {}) {
    this.#paceMs = paceMs;
    setMaxListeners(probes.length + 1, this.#stop.signal);
    this.#loops = probes.map((probe, i) => this.#run(probe, (i * paceMs) / probes.length));
    this.#watchLateness(lateMs);
  }

  /** Resolves when the last answer is there, or has failed to come. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#loops);
    await Promise.all(this.#underWay);
  }

  /** Milliseconds in which the new connections of a probe failed; see longestOutage. */
  outage(name: string, from: number, { to = performance.now(), quietMs = 0 } = {}): number {
    return longestOutage(this.#ended(name), { from, to, quietMs });
  }

  /** Why attempts that began since `from` failed, each reason once. */
  errors(name: string, from = 0): string[] {
    const failed = this.#ended(name).filter(({ beganAt, ok }) => beganAt >= from && !ok);
    return [...new Set(failed.map(({ error = '' }) => error))];
  }

  #ended(name: string): Question[] {
    return (this.#questions.get(name) ?? []).filter(({ ended }) => ended);
  }

  async #run({ name, ask }: Probe, delayMs: number): Promise<void> {
    const { signal } = this.#stop;
    const pause = (ms: number) => sleep(ms, undefined, { signal }).catch(() => undefined);
    const questions: Question[] = [];
    this.#questions.set(name, questions);
    await pause(delayMs);
    while (!signal.aborted) {
      const question = { beganAt: performance.now(), ok: false, ended: false };
      questions.push(question);
      const asking = this.#answer(question, ask);
      this.#underWay.add(asking);
      void asking.then(() => this.#underWay.delete(asking));
      await pause(this.#paceMs);
    }
  }

  async #answer(question: Question, ask: Probe['ask']): Promise<void> {
    try {
      await ask();
      question.ok = true;
    } catch (error) {
      question.error = errorMessage(error);
      await sleep(2 * WATCH_MS);
      if (this.#lateAt >= question.beganAt) return;
    }
    question.ended = true;
  }

  #watchLateness(lateMs: number): void {
    let last = performance.now();
    const timer = setInterval(() => {
      const now = performance.now();
      if (now - last > WATCH_MS + lateMs) this.#lateAt = now;
      last = now;
    }, WATCH_MS);
    this.#stop.signal.addEventListener('abort', () => clearInterval(timer));
  }
}
