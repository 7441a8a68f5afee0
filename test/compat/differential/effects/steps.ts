import type { Case, Request } from '../request.ts';

export const IMAGE = 'busybox:latest';

type Query = Readonly<Record<string, string>>;

export interface Container {
  readonly HostConfig?: object;
  readonly [field: string]: unknown;
}

/** A request of which only the status is compared. */
export function post(path: string, body?: object, query?: Query): Request {
  return { method: 'POST', path, only: [], ...(body && { body }), ...(query && { query }) };
}

export function remove(path: string, query?: Query): Request {
  return { method: 'DELETE', path, only: [], ...(query && { query }) };
}

/** Compares the fields at or below `only`. */
export function inspect(path: string, only: readonly string[], query?: Query): Request {
  return { method: 'GET', path, only, ...(query && { query }) };
}

export function absent(path: string): Request {
  return { ...inspect(path, []), fails: true };
}

export function create(name: string, container: Container): Request {
  return post('/containers/create', { Image: IMAGE, ...container }, { name });
}

export function discard(name: string): Request {
  return remove(`/containers/${name}`, { force: '1', v: '1' });
}

export function logs(name: string, query: Query = { stdout: '1', stderr: '1' }): Request {
  return { method: 'GET', path: `/containers/${name}/logs`, query, isFacts: true };
}

export function exited(name: string): Request {
  return { ...post(`/containers/${name}/wait`), only: ['StatusCode'] };
}

/** Repeats a request until its answer has a value at `path`. */
export function until(request: Request, path: string): Request {
  return { ...request, save: { found: path }, polls: true };
}

export function shell(...script: string[]): string[] {
  return ['sh', '-c', script.join('\n')];
}

/** Runs a container named `probe` to its end, and compares the facts that it prints. */
export function ran(container: Container, ...script: string[]): Request[] {
  const command = script.length > 0 ? { Cmd: shell(...script) } : {};
  return [
    create('probe', { ...command, ...container }),
    post('/containers/probe/start'),
    exited('probe'),
    logs('probe'),
    discard('probe'),
  ];
}

/** A container that runs until it is discarded. */
export function started(name: string, container: Container = {}): Request[] {
  return [create(name, { Cmd: ['sleep', '600'], ...container }), post(`/containers/${name}/start`)];
}

/** Compares the facts that a script prints in a running container. */
export function executed(name: string, script: string[], exec: object = {}, start = {}): Request[] {
  const body = { Cmd: shell(...script), AttachStdout: true, AttachStderr: true, ...exec };
  return [
    { ...post(`/containers/${name}/exec`, body), save: { exec: 'Id' } },
    { method: 'POST', path: '/exec/<exec>/start', body: start, isFacts: true },
  ];
}

export function probe(name: string, ...steps: (Request | Request[])[]): Case {
  return { name: `effect of ${name}`, steps: steps.flat(), isProbe: true };
}
