import { lookup } from 'node:dns/promises';
import type { Clock } from '../../../../common/async/clock.ts';
import { within } from '../../../../common/async/deadline.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { FINDING_LIMITS } from '../../../../common/limits/findings.ts';
import type { HostProbes } from '../../../../manager/index.ts';

type Resolver = (host: string) => Promise<readonly { readonly address: string }[]>;

/**
 * Resolves as a client on this machine would, with /etc/hosts. Such a lookup occupies a thread and
 * cannot be cancelled, so it counts towards the limit until it ends, also after its timeout.
 */
export function hostLookup(
  clock: Clock,
  resolve: Resolver = (host) => lookup(host, { all: true }),
): HostProbes['lookUp'] {
  const running = new Map<string, ReturnType<Resolver>>();
  const timeout = {
    ms: FINDING_LIMITS.lookupTimeout.max * 1_000,
    late: () => new Error('timed out'),
  };
  return async (host) => {
    if (!running.has(host) && running.size >= FINDING_LIMITS.lookups.max) {
      return { error: 'too many lookups are in progress' };
    }
    const answer = running.get(host) ?? resolve(host).finally(() => running.delete(host));
    running.set(host, answer);
    try {
      return (await within(clock, timeout, () => answer)).map(({ address }) => address);
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === 'ENOTFOUND'
        ? []
        : { error: errorMessage(error) };
    }
  };
}
