import { Readable } from 'node:stream';
import type { FastifyReply } from 'fastify';
import { type Pacing, TimeSlices } from '../../../common/async/time-slices.ts';
import { parseJson, stringifyJson } from '../../../common/formats/json/exact.ts';
import { type ResponseFilter, responseFilter } from './response-filter.ts';

/** Characters; the list goes out in pieces of at least so many. */
const PIECE = 64 * 1024;
/** Characters; a few thousand tasks. */
const MEMOIZED_MAX = 4 * 1024 * 1024;

/** An item of a list that is written already. */
class Json {
  readonly text: string;

  constructor(value: unknown) {
    this.text = stringifyJson(value);
  }
}

/**
 * Answers with a list of any length: it is converted a slice at a time and sent at the pace of the client,
 * so that nobody waits behind it and it is never in memory whole. `convert` returns undefined for an item
 * that is not to be in the list. What it throws is an ordinary error as long as the list is short;
 * later it can only break the connection off.
 */
export async function sendList<T>(
  reply: FastifyReply,
  pacing: Pacing,
  items: Iterable<T>,
  convert: (item: T) => unknown,
): Promise<FastifyReply> {
  const filter = responseFilter(reply.request);
  const pieces = jsonPieces(pacing, items, filter ? filtered(convert, filter) : convert);
  const first = await pieces.next();
  const second = await pieces.next();
  if (second.done) return reply.send(first.value);
  return reply.send(Readable.from(following([first.value, second.value], pieces)));
}

/**
 * `convert` for `sendList`, done once for each immutable object: clients that wait for a service ask for its
 * tasks several times a second, and few have changed. All is forgotten when it gets too much.
 */
export function memoized<T extends object>(convert: (item: T) => unknown): (item: T) => Json {
  let known = new WeakMap<T, Json>();
  let size = 0;
  return (item) => {
    const found = known.get(item);
    if (found) return found;
    if (size > MEMOIZED_MAX) [known, size] = [new WeakMap(), 0];
    const json = new Json(convert(item));
    known.set(item, json);
    size += json.text.length;
    return json;
  };
}

function filtered<T>(convert: (item: T) => unknown, filter: ResponseFilter): (item: T) => unknown {
  return (item) => {
    const value = convert(item);
    if (value === undefined) return undefined;
    return filter(value instanceof Json ? parseJson(value.text) : value);
  };
}

async function* jsonPieces<T>(
  pacing: Pacing,
  items: Iterable<T>,
  convert: (item: T) => unknown,
): AsyncGenerator<string, undefined> {
  const slices = new TimeSlices(pacing, 'api: list');
  let text = '[';
  let separator = '';
  for (const item of items) {
    const converted = convert(item);
    if (converted !== undefined) {
      text += `${separator}${converted instanceof Json ? converted.text : stringifyJson(converted)}`;
      separator = ',';
    }
    if (text.length >= PIECE) {
      yield text;
      text = '';
    }
    if (slices.isUsedUp) await slices.next();
  }
  yield `${text}]`;
}

async function* following<T>(
  first: readonly (T | undefined)[],
  rest: AsyncIterable<T>,
): AsyncGenerator<T | undefined> {
  yield* first;
  yield* rest;
}
