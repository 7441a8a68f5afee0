import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Caller } from '../../../common/api/access/roles.ts';
import { RequestSlot } from '../http/request-slot.ts';

const callers = new RequestSlot<IncomingMessage, Caller>();
const proxied = new WeakMap<Duplex, IncomingMessage>();

/** Every listener authenticates a request, and calls this before it routes it. */
export function setCaller(request: IncomingMessage, caller: Caller): void {
  callers.set(request, caller);
}

/** Undefined for a request that no listener authenticated; such a request must be refused. */
export function callerOf(request: IncomingMessage): Caller | undefined {
  return callers.get(request);
}

/** Marks an in-process connection on which the cluster API proxies `request` to this node. */
export function setProxiedRequest(connection: Duplex, request: IncomingMessage): void {
  proxied.set(connection, request);
}

/** The request as the client sent it. Its proxied copy runs as root, and is not audited. */
export function clientRequestOf(request: IncomingMessage): IncomingMessage {
  return proxied.get(request.socket) ?? request;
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
