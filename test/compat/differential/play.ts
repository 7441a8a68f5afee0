import { setTimeout as delay } from 'node:timers/promises';
import type { Flat } from './flat.ts';
import { type Answer, type Surroundings, shapeOf } from './normalise.ts';
import { observed } from './observed.ts';
import { type Case, type Request, valueAt, withValues } from './request.ts';

const FIRST_PAUSE_MS = 10;
const LONGEST_PAUSE_MS = 250;
const POLL_TIMEOUT_MS = 60_000;
const SETTLE_TIMEOUT_MS = 1_000;

export type Send = (request: Request) => Promise<Answer>;

/** The answers to a case's steps. A step that needs what no answer gave is left out, as undefined. */
export type Answers = readonly (Flat | undefined)[];

/** Plays cases one after the other on one engine, and remembers what shared ones saved. */
export class Player {
  readonly #send: Send;
  readonly #surroundings: Surroundings;
  readonly #isLive: boolean;
  readonly #shared = new Map<string, string>();

  /** `isLive`: the engine runs its control loops, so that it is worth waiting for them. */
  constructor(send: Send, surroundings: Surroundings = [], { isLive = false } = {}) {
    this.#isLive = isLive;
    this.#send = send;
    this.#surroundings = surroundings;
  }

  async play({ steps, isShared, isShape }: Case): Promise<Answers> {
    const values = isShared ? this.#shared : new Map(this.#shared);
    const answers: (Flat | undefined)[] = [];
    for (const step of steps) {
      const request = withValues(step, values);
      const answer = request && (await this.#ask(request));
      for (const [name, path] of Object.entries(step.save ?? {})) {
        const value = answer && answer.status < 300 ? valueAt(answer.body, path) : undefined;
        if (value !== undefined) values.set(name, value);
      }
      const flat = answer && observed(step, answer, this.#surroundings);
      answers.push(flat && isShape ? shapeOf(flat) : flat);
    }
    return answers;
  }

  async #ask(request: Request): Promise<Answer> {
    const { awaits, polls, save = {} } = request;
    const awaited = polls ? Object.values(save) : awaits && this.#isLive ? [awaits] : [];
    const deadline = Date.now() + (polls ? POLL_TIMEOUT_MS : SETTLE_TIMEOUT_MS);
    for (let pause = FIRST_PAUSE_MS; ; pause = Math.min(pause * 2, LONGEST_PAUSE_MS)) {
      const answer = await this.#send(request);
      if (awaited.every((path) => valueAt(answer.body, path))) return answer;
      if (Date.now() > deadline) {
        return polls ? { status: 0, body: { message: `no answer had ${awaited}` } } : answer;
      }
      await delay(pause);
    }
  }
}
