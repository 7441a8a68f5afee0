import type { Caller } from '../../common/access.ts';
import { onAbort } from '../../common/async/abort.ts';
import type { Login, UserAuthenticator } from '../api/users/authenticator.ts';

/** A verified identity that may open a session. */
export interface Grant {
  readonly caller: Caller;
  /** Calls `onRevoked` once the identity is no longer valid. Returns a function that ends the watch. */
  watch(onRevoked: () => void): () => void;
}

export function userGrant(users: Pick<UserAuthenticator, 'watch'>, login: Login): Grant {
  return { caller: login.caller, watch: (onRevoked) => users.watch(login, onRevoked) };
}

/** For root, which is not a stored user and cannot be revoked. */
export function permanentGrant(caller: Caller): Grant {
  return { caller, watch: () => () => {} };
}

/** `grant`, also revoked when `signal` aborts. */
export function grantUntil(grant: Grant, signal: AbortSignal): Grant {
  return {
    caller: grant.caller,
    watch(onRevoked) {
      const stops = [grant.watch(onRevoked), onAbort(signal, onRevoked)];
      return () => {
        for (const stop of stops) stop();
      };
    },
  };
}
