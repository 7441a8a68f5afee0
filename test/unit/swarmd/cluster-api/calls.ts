import http from 'node:http';
import { answered, textOf } from '../api/served.ts';
import type { TestCluster } from './cluster.ts';

/** Sends a cluster API request. `json` is undefined if the response is not JSON. */
export async function call(cluster: TestCluster, method: string, path: string, body?: object) {
  const headers = body ? { 'content-type': 'application/json' } : {};
  const request = http.request({ socketPath: cluster.socketPath, method, path, headers });
  request.end(body && JSON.stringify(body));
  const response = await answered(request);
  const text = await textOf(response);
  const json = /^[{[].*\s*$/.test(text) ? JSON.parse(text) : undefined;
  return { status: response.statusCode, headers: response.headers, json, text };
}

/** `Env` may contain placement rules. */
export const create = (cluster: TestCluster, name: string, ...Env: string[]) =>
  call(cluster, 'POST', `/containers/create?name=${name}`, { Image: 'alpine', Cmd: ['cat'], Env });
