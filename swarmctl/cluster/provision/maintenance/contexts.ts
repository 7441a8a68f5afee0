import type { SshDestination } from '../../../client/ssh/destination.ts';
import { contextHost, type StoredContext, writeContext } from '../../../contexts/store.ts';
import type { Caller } from '../../../output/context.ts';
import { sshMachine } from '../find-manager.ts';
import { machineName } from '../remote/machine.ts';

/** The contexts that log in to one of these destinations, as any user. */
export function contextsAt(
  contexts: readonly StoredContext[],
  destinations: readonly SshDestination[],
): StoredContext[] {
  const place = (destination: SshDestination) => machineName({ ...destination, user: undefined });
  const places = new Set(destinations.map(place));
  return contexts.filter((one) => sshMachine(contextHost(one)).some((d) => places.has(place(d))));
}

/** The docker CLI reads the same file. */
export function setContextHost(
  { env }: Caller,
  context: StoredContext,
  Host: string,
): Promise<void> {
  const docker = { ...context.Endpoints?.docker, Host };
  return writeContext(env, { ...context, Endpoints: { ...context.Endpoints, docker } });
}
