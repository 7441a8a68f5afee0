import type { ServiceObject } from '../../../common/api/docker/objects.ts';
import type { Context } from '../../output/context.ts';
import { escapeLine } from '../../output/text-output.ts';
import { currentOutcomes } from './outcome.ts';

/** Outlasts the next probe of a server that has just begun to listen. */
const DOUBT_MS = 1_500;

/** Tells a waiting command what the response check has found, each warning once. */
export class ReleaseWatch {
  readonly #context: Context;
  readonly #before: ServiceObject | undefined;
  readonly #printed = new Set<string>();
  #doubt: { readonly text: string; readonly since: number } | undefined;

  constructor(context: Context, before: ServiceObject | undefined) {
    this.#context = context;
    this.#before = before;
  }

  /** `now` is monotonic. */
  async next({ ID, Releases }: ServiceObject, now: number): Promise<string[]> {
    const { Accepted, Candidate } = Releases ?? {};
    const isNew =
      this.#before && Accepted?.AcceptedAt !== this.#before.Releases?.Accepted?.AcceptedAt;
    const warning = Candidate?.Warning ?? (isNew && Accepted?.Warning);
    if (warning && !this.#printed.has(warning)) return this.#lines(warning, warning);
    const text = (Candidate?.Exposed && Candidate.Cause) || '';
    if (text !== this.#doubt?.text) this.#doubt = { text, since: now };
    if (!text || this.#printed.has(text) || now - this.#doubt.since < DOUBT_MS) return [];
    this.#doubt = { text, since: now };
    const [outcome] = await currentOutcomes(this.#context.api, { services: [ID] }).catch(() => []);
    const found = outcome?.update;
    return found ? this.#lines(text, found.summary, found.advice) : [];
  }

  #lines(key: string, warning: string, ...advice: string[]): string[] {
    this.#printed.add(key);
    return [`WARNING: ${warning}`, ...advice].map(escapeLine);
  }
}
