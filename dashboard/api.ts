// JSON requests to the cluster API.
import { parseJson, stringifyJson } from '../common/formats/json/exact.ts';
import { apiFetch } from './connection/index.ts';

export async function get<T>(path: string, signal?: AbortSignal): Promise<T> {
  return parseJson(await (await apiFetch(path, { signal })).text());
}

/** Resolves with undefined for an empty response. */
export async function post<T = void>(path: string, body?: object): Promise<T> {
  const response = await apiFetch(path, { method: 'POST', body: body && stringifyJson(body) });
  const text = await response.text();
  return text ? parseJson(text) : (undefined as T);
}
