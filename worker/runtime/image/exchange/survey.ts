import type { Clock } from '../../../../common/async/clock.ts';
import { within } from '../../../../common/async/deadline.ts';
import { type Random, shuffled } from '../../../../common/base/random.ts';
import type { MemberClient } from './member-client.ts';
import type { Members } from './members.ts';
import { keyOf } from './proof.ts';

const QUERIED_NODES_MAX = 20;
const QUERY_TIMEOUT_MS = 2_000;

export interface SurveyComponents {
  readonly members: Members;
  readonly client: MemberClient;
  readonly clock: Clock;
  readonly random: Random;
}

export interface SurveyInit {
  readonly digests: readonly string[];
  /** The member that this node has the manifest from. */
  readonly origin?: string | undefined;
}

/** Which members have the blobs of one image whole. They are asked once, when somebody wants to know. */
export class Survey {
  readonly #parts: SurveyComponents;
  readonly #init: SurveyInit;
  #holders: Promise<ReadonlyMap<string, readonly string[]>> | undefined;

  constructor(components: SurveyComponents, init: SurveyInit) {
    this.#parts = components;
    this.#init = init;
  }

  async holders(digest: string): Promise<readonly string[]> {
    this.#holders ??= this.#ask();
    return (await this.#holders).get(keyOf(digest)) ?? [];
  }

  async #ask(): Promise<ReadonlyMap<string, readonly string[]>> {
    const { client, clock, members, random } = this.#parts;
    const { digests, origin } = this.#init;
    const keys = digests.map(keyOf);
    const holders = new Map<string, string[]>(keys.map((key) => [key, []]));
    const late = () => new Error('no response');
    const others = shuffled(random, members.others()).slice(0, QUERIED_NODES_MAX);
    const asked = new Set(origin ? [origin, ...others] : others);
    await Promise.all(
      [...asked].map(async (nodeId) => {
        const answer = within(clock, { ms: QUERY_TIMEOUT_MS, late }, () =>
          client.holdings(nodeId, keys),
        );
        for (const key of await answer.catch(() => [])) holders.get(key)?.push(nodeId);
      }),
    );
    return holders;
  }
}
