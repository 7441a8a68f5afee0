import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { LAB_NAME } from '../../e2e/lab.ts';

/**
 * What is asked at each node, over new connections: the published port from outside, and from a
 * container there a service by its name, and the machine outside.
 */
export const PROBES = ['tcp', 'udp', 'service', 'way out'] as const;
export type ProbeKind = (typeof PROBES)[number];

/** A container from which is asked. */
export interface Watcher {
  readonly host: string;
  /** Of the host, as others reach it. */
  readonly address: string;
  /** The first process of the host. */
  readonly init: string;
  readonly netns: string;
}

/** Which outages are asked for; times as `now` tells them. */
export interface OutageQuery {
  readonly hosts: readonly string[];
  readonly kinds: readonly ProbeKind[];
  readonly from: number;
  /** See longestOutage. */
  readonly quietMs: number;
}

export interface Outage {
  readonly ms: number;
  /** Where it was, and why; '' when there was none. */
  readonly what: string;
}

export type Order = { readonly watchers: readonly Watcher[] } | OutageQuery;

/** Milliseconds that all processes of this machine agree on. */
export const now = (): number => performance.timeOrigin + performance.now();

/** New connections through every node all the time, from a process of its own. */
export class Traffic {
  readonly #process: ChildProcess;

  /** It begins at once. */
  constructor(watchers: readonly Watcher[]) {
    const program = fileURLToPath(new URL('./traffic-process.ts', import.meta.url));
    this.#process = fork(program, [LAB_NAME]);
    this.follow(watchers);
  }

  /** The containers from which is asked may be others now. */
  follow(watchers: readonly Watcher[]): void {
    this.#process.send({ watchers } satisfies Order);
  }

  /** The longest outage at any of the hosts. One question at a time. */
  async outage(query: Pick<OutageQuery, 'hosts' | 'from'> & Partial<OutageQuery>): Promise<Outage> {
    this.#process.send({ kinds: PROBES, quietMs: 0, ...query } satisfies Order);
    const [answer] = await once(this.#process, 'message');
    return answer;
  }

  stop(): void {
    this.#process.disconnect();
  }
}
