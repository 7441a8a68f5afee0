/**
 * undici's agents, with `request` only. The package's index also loads fetch, WebSocket, caches and
 * mocks, which would keep several MiB resident. Import this module on demand: it is still large.
 */
import type * as undici from 'undici';
// @ts-expect-error: only the index has types.
import connect from 'undici/lib/api/api-connect.js';
// @ts-expect-error: only the index has types.
import request from 'undici/lib/api/api-request.js';
// @ts-expect-error: only the index has types.
import UntypedAgent from 'undici/lib/dispatcher/agent.js';
// @ts-expect-error: only the index has types.
import Dispatcher from 'undici/lib/dispatcher/dispatcher.js';
// @ts-expect-error: only the index has types.
import UntypedProxyAgent from 'undici/lib/dispatcher/proxy-agent.js';

// As the index does. `ProxyAgent` opens its tunnels with `connect`.
Object.assign(Dispatcher.prototype, { connect, request });

export const Agent: typeof undici.Agent = UntypedAgent;
export const ProxyAgent: typeof undici.ProxyAgent = UntypedProxyAgent;
