import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { extname, join } from 'node:path';
import { SwarmError } from '../../common/base/errors.ts';
import { notFound } from '../api/http/errors.ts';
import { PAGE_HEADERS } from './browser-policy.ts';

const TYPES: Readonly<Record<string, string>> = {
  '.css': 'text/css; charset=utf-8',
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.svg': 'image/svg+xml',
};

interface StaticFile {
  readonly type: string;
  readonly etag: string;
  readonly body: Buffer;
}

/** By URL path. Requests are looked up here and never reach the file system. */
export type StaticFiles = ReadonlyMap<string, StaticFile>;

export async function readStaticFiles(directory: string): Promise<StaticFiles> {
  const names = await readdir(directory).catch((cause) => {
    throw new SwarmError(
      'SWM_FAILED_PRECONDITION',
      `the dashboard's files are not in ${directory}`,
      {
        cause,
        hint: 'Reinstall the package. In a source tree, run "npm run build" and start dist/npm/swarmd.mjs.',
      },
    );
  });
  const files = new Map<string, StaticFile>();
  for (const name of names) {
    const body = await readFile(join(directory, name));
    const etag = `"${createHash('sha256').update(body).digest('base64url')}"`;
    const type = TYPES[extname(name)] ?? 'text/plain; charset=utf-8';
    files.set(name === 'index.html' ? '/' : `/${name}`, { type, etag, body });
  }
  return files;
}

export function sendStaticFile(
  files: StaticFiles,
  path: string,
  { headers, method }: IncomingMessage,
  response: ServerResponse,
): void {
  const file = method === 'GET' || method === 'HEAD' ? files.get(path) : undefined;
  if (!file) throw notFound('page not found');
  const head = { ...PAGE_HEADERS, 'content-type': file.type, etag: file.etag };
  if (headers['if-none-match'] === file.etag) response.writeHead(304, head).end();
  else response.writeHead(200, { ...head, 'content-length': file.body.length }).end(file.body);
}
