import { asRoot } from './access/caller.ts';
import { rejectBrowserRequests } from './http/browser-guard.ts';
import { type ListenAddress, Listener, type RequestListener } from './listener.ts';

/** A listener of the daemon's own options: any client that can connect to it is root. */
export function rootListener(route: RequestListener, address: ListenAddress): Listener {
  const via = address.kind === 'tcp' && address.tls ? 'tls' : 'socket';
  return new Listener(rejectBrowserRequests(asRoot(route, via), address), address);
}
