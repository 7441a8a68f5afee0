import { readFileSync } from 'node:fs';
import type { Request } from '../differential/request.ts';

export const FIELDS_FILE = 'test/compat/api-fields/fields.txt';

/** A body field (`HostConfig.Mounts.Type`) or a query parameter (`?force`) of Docker's API. */
export interface Field {
  /** `POST /containers/{id}/exec` */
  readonly route: string;
  readonly path: string;
}

export function dockerFields(): Field[] {
  const lines = readFileSync(FIELDS_FILE, 'utf8').trim().split('\n');
  return lines.map((line) => {
    const [method, url, path = ''] = line.split(' ');
    return { route: `${method} ${url}`, path };
  });
}

/** Whether `path` is `prefix` or a field below it. */
export function isWithin(path: string, prefix: string): boolean {
  return `${path}.`.startsWith(`${prefix}.`);
}

export function sends(request: Request, { route, path }: Field): boolean {
  const pattern = new RegExp(`^${route.replace(/\{\w+\}/, '[^/]+')}$`);
  if (!pattern.test(`${request.method} ${request.path}`)) return false;
  if (path.startsWith('?')) return request.query?.[path.slice(1)] !== undefined;
  return has(request.body, path.split('.'));
}

function has(value: unknown, keys: readonly string[]): boolean {
  const [key, ...rest] = keys;
  if (key === undefined) return value !== undefined;
  if (Array.isArray(value)) return value.some((item) => has(item, keys));
  return Object.entries(value ?? {}).some(
    ([name, child]) => (key === '*' || key === name) && has(child, rest),
  );
}
