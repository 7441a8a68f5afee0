import type { IncomingMessage } from 'node:http';
import type { FastifyRequest } from 'fastify';
import { nextTurn } from '../../../common/async/yield-turn.ts';
import { invalid } from '../../../common/base/errors.ts';
import { parseJson } from '../../../common/formats/json/exact.ts';
import { checkJsonLimits } from '../../../common/formats/json/limits.ts';
import { JsonReader } from '../../../common/formats/json/reader.ts';
import { findJsonFault } from '../../../common/formats/json/syntax.ts';
import { REQUEST_LIMITS } from '../../../common/limits/http.ts';
import { checkLimit, limitExceeded } from '../../../common/limits/limit.ts';
import { RequestSlot } from './request-slot.ts';
import { upgradeBody } from './upgrade.ts';

const { bodyBytes } = REQUEST_LIMITS;
const BODY = 'request body';
/** For longer texts, other work runs between checking, parsing and converting. */
const LONG_TEXT = 64 * 1024;

/** The guard may read a body before the handler does, or before a manager proxies it. */
const bodies = new RequestSlot<IncomingMessage, Buffer>();
const readers = new RequestSlot<IncomingMessage, JsonReader>();

/** The body, if it is no longer in the request's stream. */
export function bufferedBody(raw: IncomingMessage): Buffer | undefined {
  return upgradeBody(raw) ?? bodies.get(raw);
}

/** The JSON body, if it has been read. */
export function bufferedJson({ raw }: FastifyRequest): JsonReader | undefined {
  return readers.get(raw);
}

/** The request's JSON object. Throws SWM_INVALID_ARGUMENT with the reason. */
export async function readJson(request: FastifyRequest): Promise<JsonReader> {
  const body = await readOptionalJson(request);
  if (!body) throw invalid('invalid JSON: got EOF while reading request body');
  return body;
}

/** The same for requests that may come without a body. */
export async function readOptionalJson(request: FastifyRequest): Promise<JsonReader | undefined> {
  const text = await readText(request);
  if (text.trim() === '') return undefined;
  checkContentType(request.headers['content-type'] ?? '');
  checkJsonLimits(text, BODY);
  if (text.length > LONG_TEXT) await nextTurn();
  const fields = parseObject(text);
  if (text.length > LONG_TEXT) await nextTurn();
  const reader = new JsonReader(fields);
  readers.set(request.raw, reader);
  return reader;
}

function checkContentType(header: string): void {
  const mediaType = header.split(';')[0]?.trim().toLowerCase();
  if (mediaType === 'application/json') return;
  throw invalid(`unsupported Content-Type header (${header}): must be 'application/json'`);
}

function parseObject(text: string): Record<string, unknown> {
  let value: unknown;
  try {
    value = parseJson(text);
  } catch (error) {
    const fault = findJsonFault(text);
    if (fault.kind === 'trailing') throw invalid('unexpected content after JSON');
    throw invalid(
      `invalid JSON: ${fault.kind === 'syntax' ? fault.reason : (error as Error).message}`,
    );
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw invalid('invalid JSON: the request body must be an object');
  }
  if (text.includes('\\u0000') && hasZeroByte(value)) {
    throw invalid('invalid JSON: a string contains a NUL byte');
  }
  return value as Record<string, unknown>;
}

function hasZeroByte(value: unknown): boolean {
  if (typeof value === 'string') return value.includes('\0');
  if (typeof value !== 'object' || value === null) return false;
  return Object.entries(value).some((entry) => entry.some(hasZeroByte));
}

async function readText({ raw }: FastifyRequest): Promise<string> {
  checkLimit(bodyBytes, BODY, Number(raw.headers['content-length'] ?? 0));
  const body = bufferedBody(raw) ?? (await readBody(raw));
  bodies.set(raw, body);
  return body.toString('utf8');
}

/** By events, which take less time than an iterator: most bodies are small. */
function readBody(raw: IncomingMessage): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    // A destroyed stream emits no more events.
    if (raw.destroyed) return reject(invalid('the request was aborted'));
    const chunks: Buffer[] = [];
    let size = 0;
    const onData = (chunk: Buffer) => {
      chunks.push(chunk);
      size += chunk.length;
      if (size <= bodyBytes.max) return;
      raw.off('data', onData);
      chunks.length = 0;
      reject(limitExceeded(bodyBytes, `${BODY} so far`, size));
    };
    raw.on('data', onData);
    raw.once('end', () => resolve(Buffer.concat(chunks)));
    raw.once('error', reject);
  });
}
