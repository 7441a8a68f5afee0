import type { IncomingMessage } from 'node:http';
import type { Caller } from '../../../common/access.ts';

const callers = new WeakMap<IncomingMessage, Caller>();

/** Every listener authenticates a request, and calls this before it routes it. */
export function setCaller(request: IncomingMessage, caller: Caller): void {
  callers.set(request, caller);
}

/** Undefined for a request that no listener authenticated; such a request must be refused. */
export function callerOf(request: IncomingMessage): Caller | undefined {
  return callers.get(request);
}

/** For a listener whose clients are all root. */
export function asRoot<Response>(
  route: (request: IncomingMessage, response: Response) => void,
  via: 'socket' | 'tls' = 'socket',
): typeof route {
  const root: Caller = { Name: 'root', Role: 'admin', Via: via };
  return (request, response) => {
    setCaller(request, root);
    route(request, response);
  };
}
