import { randomUUID } from 'node:crypto';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { type Caller, ROLES } from '../../common/api/access/roles.ts';
import type { DashboardLogin } from '../../common/api/dashboard.ts';
import { failedPrecondition, forbidden, invalid } from '../../common/base/errors.ts';
import { callerOf } from '../api/access/caller.ts';
import { readOptionalJson } from '../api/http/json-body.ts';
import { clientSignal, openStream, RAW_STREAM } from '../api/http/stream-reply.ts';
import { hijack, upgradeBody } from '../api/http/upgrade.ts';
import { loginOf } from '../api/users/authenticator.ts';
import { digestOf } from '../api/users/login.ts';
import { credentialOf } from './grants.ts';
import type { DashboardServer } from './server.ts';

export interface RouteComponents {
  readonly server: () => Promise<DashboardServer>;
  /** The dashboard's address on the network, if it has one. */
  readonly url: () => string | undefined;
}

/** Not of Docker's API: what `swarmctl dashboard` calls. */
export function dashboardRoutes(app: FastifyInstance, { server, url }: RouteComponents): void {
  // Unless `Detach` is set, the response stays open, and the login ends when the client closes it.
  // After a daemon restart, the client resumes its login by sending the same `Tunnel` again.
  app.post('/dashboard/logins', async (request, reply) => {
    const body = await readOptionalJson(request);
    const caller = withRole(personOf(request), body?.string('Role') ?? '');
    const login = loginOf(request.raw);
    const grant = { caller, credential: login && credentialOf(login) };
    const { sessions } = await server();
    if (body?.boolean('Detach')) {
      const URL = url() ?? notOnNetwork();
      return { Code: await sessions.createCode(grant), URL } satisfies DashboardLogin;
    }
    const tunnel = digestOf(`${caller.Name}\n${body?.string('Tunnel') || randomUUID()}`).toString(
      'hex',
    );
    const isResumed = sessions.attachTunnel(tunnel, clientSignal(reply));
    const Code = isResumed ? '' : await sessions.createCode({ ...grant, tunnel });
    openStream(reply, 'application/json');
    reply.raw.write(`${JSON.stringify({ Code } satisfies DashboardLogin)}\n`);
    return reply;
  });

  // The connection becomes an anonymous one to the dashboard: its requests do not inherit the caller.
  app.post('/dashboard/tunnel', async (request, reply) => {
    personOf(request);
    if (!upgradeBody(request.raw)) throw invalid('a tunnel requires "Connection: Upgrade"');
    const dashboard = await server();
    dashboard.accept(hijack(request, reply, RAW_STREAM), 'http');
    return reply;
  });
}

/** A session must not prolong itself, nor a service turn its socket into access from outside. */
function personOf({ raw }: FastifyRequest): Caller {
  const caller = callerOf(raw);
  if (caller && caller.Via !== 'dashboard' && caller.Via !== 'service') return caller;
  throw forbidden("the dashboard cannot be opened from a service's socket or from the dashboard");
}

function withRole(caller: Caller, name: string): Caller {
  if (name === '') return caller;
  const Role = ROLES.find((role) => role === name);
  if (!Role) throw invalid(`invalid role "${name}": expected ${ROLES.join(', ')}`);
  if (Role === caller.Role) return caller;
  // A lower role is asked for to give less, so no grant adds to it.
  const { Grants: _dropped, ...rest } = caller;
  if (ROLES.indexOf(Role) < ROLES.indexOf(caller.Role)) return { ...rest, Role };
  throw forbidden(`${caller.Name} has the role ${caller.Role}, and cannot log in as ${Role}`);
}

function notOnNetwork(): never {
  throw failedPrecondition(
    'this manager does not serve the dashboard on the network',
    'Start swarmd with --dashboard-addr, or omit --link to use a tunnel.',
  );
}
