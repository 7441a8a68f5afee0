import type { Clock } from '../../../../common/async/clock.ts';
import { within } from '../../../../common/async/deadline.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { isDomain } from '../../../../common/docker/images/reference.ts';
import type { RegistryAuth } from '../store/types.ts';
import { basicAuthorization, challengeOf, fetchToken } from './auth.ts';
import { RegistryConnection } from './connection.ts';
import { readErrors } from './errors.ts';
import { type RegistryHostInit, registryDomain } from './host.ts';

const TIMEOUT_MS = 15_000;

/**
 * Tries credentials at the registry that they are for, by the token or the basic scheme, whichever it
 * asks for. Throws SWM_UNAUTHENTICATED when it refuses them, SWM_UNAVAILABLE when it does not answer.
 */
export async function registryLogin(
  { clock }: { readonly clock: Clock },
  auth: RegistryAuth,
  hosts: RegistryHostInit,
): Promise<void> {
  const address = auth.serveraddress ?? '';
  const domain = registryDomain(address);
  if (!isDomain(domain)) {
    throw new SwarmError('SWM_INVALID_ARGUMENT', `${address} is not a valid registry address`, {
      hint: 'Use the format host[:port].',
    });
  }
  const text = `${domain} did not respond within ${TIMEOUT_MS / 1000} s`;
  const late = () => new SwarmError('SWM_UNAVAILABLE', text);
  await within(clock, { ms: TIMEOUT_MS, late }, (signal) =>
    tryLogin(new RegistryConnection(domain, { ...hosts, signal }), domain, auth),
  );
}

async function tryLogin(
  connection: RegistryConnection,
  domain: string,
  auth: RegistryAuth,
): Promise<void> {
  const first = await connection.fetch('/v2/');
  const challenge = first.ok ? undefined : challengeOf(first);
  if (first.ok || challenge) first.discard();
  if (first.ok) return;
  if (challenge && !auth.username && !auth.identitytoken) {
    throw new SwarmError('SWM_UNAUTHENTICATED', `login to ${domain} requires a username`);
  }
  if (challenge?.scheme === 'bearer') {
    await fetchToken(connection, challenge, { auth, scopes: [] });
    return;
  }
  const authorizations = new Map([[await connection.origin(), basicAuthorization(auth) ?? '']]);
  const answer = challenge ? await connection.fetch('/v2/', { authorizations }) : first;
  if (answer.ok) return answer.discard();
  const stated = (await readErrors(answer)).first?.message ?? '';
  const isWrong = answer.status === 401 && /^(authentication required)?$/i.test(stated);
  const reason = isWrong ? 'unauthorized: incorrect username or password' : stated;
  const message = `login attempt to ${domain} failed with status: ${answer.statusLine}`;
  throw new SwarmError('SWM_UNAUTHENTICATED', reason ? `${message}: ${reason}` : message);
}
