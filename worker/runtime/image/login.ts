import type { Clock } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import { isDomain } from '../../../common/docker/image-reference.ts';
import { SwarmError } from '../../../common/errors.ts';
import { basicAuthorization, fetchToken, parseChallenge } from './auth.ts';
import { RegistryConnection } from './registry-connection.ts';
import { type RegistryHostInit, registryDomain } from './registry-host.ts';
import type { RegistryAuth } from './types.ts';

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
  await first.body?.cancel();
  if (first.ok) return;
  const challenge = parseChallenge(first.headers.get('www-authenticate') ?? '');
  if (challenge && !auth.username && !auth.identitytoken) {
    throw new SwarmError('SWM_UNAUTHENTICATED', `login to ${domain} requires a username`);
  }
  if (challenge?.scheme === 'bearer') {
    await fetchToken(connection, challenge, { auth, scopes: [] });
    return;
  }
  const answer = challenge ? await connection.fetch('/v2/', {}, basicAuthorization(auth)) : first;
  await answer.body?.cancel();
  if (answer.ok) return;
  const reason = answer.status === 401 ? ': unauthorized: incorrect username or password' : '';
  throw new SwarmError(
    'SWM_UNAUTHENTICATED',
    `login attempt to ${domain} failed with status: ${answer.status} ${answer.statusText}${reason}`,
  );
}
