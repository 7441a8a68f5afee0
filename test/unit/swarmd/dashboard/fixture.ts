import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { type IncomingHttpHeaders, type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { WebSocket } from 'ws';
import type { AuditEvent } from '../../../../common/api/access/audit.ts';
import type { Caller, Role } from '../../../../common/api/access/roles.ts';
import { SOCKET_PROTOCOL } from '../../../../common/api/dashboard.ts';
import { systemClock } from '../../../../common/async/clock.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import { ApiClient } from '../../../../swarmctl/client/client.ts';
import { openTunnel } from '../../../../swarmctl/monitor/dashboard/tunnel.ts';
import { TextOutput } from '../../../../swarmctl/output/text-output.ts';
import { setCaller } from '../../../../swarmd/api/access/caller.ts';
import { createApiServer, Listener } from '../../../../swarmd/api/index.ts';
import { Dashboard } from '../../../../swarmd/dashboard/index.ts';
import type { DashboardEndpoint } from '../../../../swarmd/options/dashboard-options.ts';
import { onEnd, tempDir } from '../../../support/cleanup.ts';
import { apiBench } from '../api/bench.ts';

export const ROOT: Caller = { Name: 'root', Role: 'admin', Via: 'socket' };

interface CallInit {
  readonly key?: string;
  readonly body?: unknown;
  readonly headers?: IncomingHttpHeaders;
}

/** A manager's API and dashboard, behind the CLI's tunnel. The API's client is `cli.caller`. */
export async function dashboardBench(t: TestContext, endpoint?: DashboardEndpoint) {
  const bench = await apiBench();
  const directory = await tempDir(t);
  await writeFile(join(directory, 'index.html'), '<!doctype html>');
  const events: AuditEvent[] = [];
  const base = { node: bench.node, clock: systemClock, logger: silentLogger };
  const engines = {
    request(): never {
      throw new Error('no engines');
    },
  };
  const stateDir = await tempDir(t);
  const cli = { caller: ROOT };
  const path = join(await tempDir(t), 'swarmd.sock');

  async function startDaemon(): Promise<{ dashboard: Dashboard; stop(): Promise<void> }> {
    const dashboard: Dashboard = new Dashboard(
      {
        ...base,
        audit: { record: (event) => events.push(event) },
        clusterApi: () => ({ route: server.route, engines }),
      },
      { directory, endpoint, stateDir },
    );
    const server = createApiServer(base, { listen: [], extend: (app) => dashboard.addRoutes(app) });
    const listener = new Listener(
      (incoming, response) => {
        setCaller(incoming, cli.caller);
        server.route(incoming, response);
      },
      { kind: 'unix', path },
    );
    for (const part of [server, listener, dashboard]) await part.start();
    const stop = async () => {
      for (const part of [dashboard, listener, server]) await part.stop();
    };
    return { dashboard, stop };
  }

  let daemon = await startDaemon();
  onEnd(t, () => daemon.stop());

  async function restart(whileDown?: () => Promise<unknown>): Promise<void> {
    await daemon.stop();
    await whileDown?.();
    daemon = await startDaemon();
  }

  const api = new ApiClient(`unix://${path}`);
  const tunnel = await openTunnel({ api, err: new TextOutput(() => new PassThrough()) }, 0);
  onEnd(t, () => tunnel.close());

  async function open(method: string, target: string, { key, body, headers }: CallInit = {}) {
    const authorization = key ? { authorization: `Bearer ${key}` } : {};
    const all = { 'content-type': 'application/json', ...authorization, ...headers };
    const sent = request(tunnel.url, { method, path: target, headers: all, agent: false });
    const [response] = await once(sent.end(JSON.stringify(body)), 'response');
    return response as IncomingMessage;
  }

  async function call(method: string, target: string, init?: CallInit) {
    const response = await open(method, target, init);
    const body = await text(response);
    const json =
      response.headers['content-type'] === 'application/json' && body ? JSON.parse(body) : {};
    return { status: response.statusCode, headers: response.headers, json };
  }

  /** A one-time code, and the connection that keeps it valid. */
  async function createLogin(Role?: Role, Tunnel?: string) {
    const connection = await api.stream('POST', '/dashboard/logins', { body: { Role, Tunnel } });
    const [line] = await once(connection, 'data');
    return { code: JSON.parse(line).Code as string, connection: connection.on('error', () => {}) };
  }

  async function logIn(role?: Role): Promise<string> {
    const { code } = await createLogin(role);
    return (await call('POST', '/session', { body: { code } })).json.key;
  }

  function socket(target: string, key: string, origin = tunnel.url): WebSocket {
    return new WebSocket(tunnel.url + target, [SOCKET_PROTOCOL, key], { origin });
  }

  const { url } = tunnel;
  const { dashboard } = daemon;
  const file = join(stateDir, 'dashboard', 'logins.json');
  return {
    bench,
    dashboard,
    file,
    restart,
    api,
    cli,
    events,
    url,
    open,
    call,
    createLogin,
    logIn,
    socket,
  };
}
