// JSON requests to the cluster API.
import { apiFetch } from './connection/index.ts';

export async function get<T>(path: string, signal?: AbortSignal): Promise<T> {
  return (await apiFetch(path, { signal })).json();
}

/** Resolves with undefined for an empty response. */
export async function post<T = void>(path: string, body?: object): Promise<T> {
  const response = await apiFetch(path, { method: 'POST', body: body && JSON.stringify(body) });
  const text = await response.text();
  return text ? JSON.parse(text) : (undefined as T);
}
