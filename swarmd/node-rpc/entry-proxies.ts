import { REFUSAL_REASONS } from '../../common/api/routes.ts';
import { readJsonLines } from '../../common/async/json-lines.ts';
import { JsonReader } from '../../common/formats/json/reader.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import { ROUTE_LIMITS } from '../../common/limits/routes.ts';
import type { AccessLogEntry, RouteStats } from '../../netdriver/index.ts';
import type { EntryProxies } from '../api/entry/proxies.ts';
import type { ClusterCall } from './cluster-call.ts';
import { PROXY_LOGS_PATH, PROXY_STATS_PATH } from './protocol.ts';
import { responseTo } from './response.ts';

/** Responses are bounded and read field by field, because a manager does not trust a worker. */
export function remoteProxies(call: ClusterCall): EntryProxies {
  const nodes = new Map(call.nodes.map((node) => [node.id, node]));

  async function* post(
    nodeId: string,
    path: string,
    body: object,
    signal: AbortSignal,
  ): AsyncGenerator<JsonReader> {
    const node = nodes.get(nodeId);
    if (!node) throw new Error('it has left the swarm');
    const request = call.request(node, 'POST', path, { 'content-type': 'application/json' });
    const response = await responseTo(request.end(JSON.stringify(body)), signal);
    if (response.statusCode !== 200) {
      response.destroy();
      throw new Error('its release does not support routes');
    }
    const limits = { maxLineBytes: ROUTE_LIMITS.nodeLine.max };
    for await (const line of readJsonLines<Record<string, unknown>>(response, limits))
      yield new JsonReader(line, '', { isMap: true });
  }

  return {
    async report(nodeId, hosts, signal) {
      let header: JsonReader | undefined;
      const routes: RouteStats[] = [];
      for await (const line of post(nodeId, PROXY_STATS_PATH, { hosts }, signal)) {
        if (!header) header = line;
        else checkLimit(ROUTE_LIMITS.total, 'routes', routes.push(statsOf(line)));
      }
      return {
        error: header?.string('error') ?? '',
        listeners: header?.string('listeners') ?? '',
        routes,
      };
    },
    async *logs(nodeId, query, signal) {
      for await (const line of post(nodeId, PROXY_LOGS_PATH, query, signal)) yield entryOf(line);
    },
  };
}

function statsOf(json: JsonReader): RouteStats {
  const responses = json.map('responses');
  return {
    route: json.string('route'),
    spec: json.string('spec'),
    serviceId: json.string('serviceId'),
    serviceName: json.string('serviceName'),
    error: json.string('error'),
    certificateSerial: json.string('certificateSerial'),
    backends: json.number('backends'),
    requests: json.number('requests'),
    responses: Object.fromEntries(responses.names.map((name) => [name, responses.number(name)])),
    latencyMs: json.number('latencyMs'),
  };
}

function entryOf(json: JsonReader): AccessLogEntry {
  const reason = REFUSAL_REASONS.find((known) => known === json.string('Reason'));
  return {
    Time: json.string('Time'),
    Route: json.string('Route'),
    Client: json.string('Client'),
    Method: json.string('Method'),
    Host: json.string('Host'),
    Path: json.string('Path'),
    Status: json.number('Status'),
    Bytes: json.number('Bytes'),
    DurationMs: json.number('DurationMs'),
    TaskID: json.string('TaskID'),
    ...(reason && { Reason: reason }),
  };
}
