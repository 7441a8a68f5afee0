import packet, { type Answer, type DecodedPacket, type OptAnswer, type Question } from 'dns-packet';
import { HEADER, HEADER_SIZE, truncate } from './truncate.ts';

export const RCODE = { NOERROR: 0, FORMERR: 1, SERVFAIL: 2, NXDOMAIN: 3, REFUSED: 5 } as const;

/** What a client without EDNS takes over UDP. */
const UDP_SIZE_MIN = 512;
const UDP_SIZE_MAX = 4096;
/** No question is longer: it is one name, and a few words about the client. */
export const QUERY_SIZE_MAX = 4096;
const TCP_SIZE_MAX = 65_535;
/** A compression pointer to the question's name. */
const QUESTION_NAME = Buffer.of(0xc0, HEADER_SIZE);
/** Our EDNS0 record: root name, type OPT, UDP_SIZE_MAX, no flags, no options (RFC 6891). */
const OPT_RECORD = Buffer.of(0, 0, 41, UDP_SIZE_MAX >> 8, 0, 0, 0, 0, 0, 0, 0);
const LABEL_MAX = 63;
/** Beside the question: what EDNS and signatures add. */
const ADDITIONALS_MAX = 2;

export interface Query {
  readonly id: number;
  readonly question: Question;
  /** The same as it came: a name may have bytes that no text has. */
  readonly bytes: Buffer;
  /** Bytes that the client takes in one UDP answer. */
  readonly udpSize: number;
  readonly hasEdns: boolean;
  readonly recursionDesired: boolean;
}

/** Undefined for what is not a query with one question; such a thing gets no answer. */
export function parseQuery(data: Buffer): Query | undefined {
  const bytes = questionIn(data);
  // Much in one message would take long to read, and the whole daemon waits.
  if (!bytes || data.length > QUERY_SIZE_MAX || !isCountedLikeAQuery(data)) return undefined;
  let decoded: DecodedPacket;
  try {
    decoded = packet.decode(data);
  } catch {
    return undefined;
  }
  const [question] = decoded.questions ?? [];
  if (decoded.type !== 'query' || !question) return undefined;
  const edns = decoded.additionals?.find((entry) => entry.type === 'OPT') as OptAnswer | undefined;
  const asked = edns?.udpPayloadSize ?? UDP_SIZE_MIN;
  return {
    id: decoded.id ?? 0,
    question,
    bytes,
    udpSize: Math.min(Math.max(asked, UDP_SIZE_MIN), UDP_SIZE_MAX),
    hasEdns: edns !== undefined,
    recursionDesired: decoded.flag_rd,
  };
}

/** For TCP. All `answers` must have the question's name. */
export function encodeAnswer(query: Query, answers: readonly Answer[]): Buffer {
  return fit(query, encode(query, packet.AUTHORITATIVE_ANSWER, answers), TCP_SIZE_MAX);
}

export function encodeError(query: Query, rcode: number): Buffer {
  // The response code is the low four bits of the flags.
  return fit(query, encode(query, rcode, []), query.udpSize);
}

/** As many answers as fit; if some do not, TC tells the client to retry over TCP. */
export function encodeForUdp(query: Query, answers: readonly Answer[]): Buffer {
  return fit(query, encode(query, packet.AUTHORITATIVE_ANSWER, answers), query.udpSize);
}

/** Truncates an upstream's response that exceeds the client's UDP size. */
export function fitForwarded(query: Query, answer: Buffer): Buffer {
  return answer.length <= query.udpSize ? answer : fit(query, answer, query.udpSize);
}

/** Truncates to `size`, and appends an OPT record if the query had one. */
function fit({ hasEdns }: Query, message: Buffer, size: number): Buffer {
  const room = hasEdns ? size - OPT_RECORD.length : size;
  const fitting = message.length <= room ? message : truncate(message, room);
  if (!hasEdns) return fitting;
  const whole = Buffer.concat([fitting, OPT_RECORD]);
  whole.writeUInt16BE(1, HEADER.additionals);
  return whole;
}

/** Whether it can be the answer to a query. Servers that understood nothing repeat no question. */
export function isAnswerTo(answer: Buffer, query: Buffer): boolean {
  if (answer.length < HEADER_SIZE || answer.readUInt16BE(0) !== query.readUInt16BE(0)) return false;
  const isResponse = answer.readUInt8(2) >= 0x80;
  const [own, other] = [answer, query].map((one) => questionIn(one)?.toString('latin1'));
  const isSame = own?.toLowerCase() === other?.toLowerCase();
  return isResponse && (isSame || answer.readUInt16BE(4) === 0);
}

/** The bytes of the first question; undefined where there is none. */
function questionIn(data: Buffer): Buffer | undefined {
  if (data.length < HEADER_SIZE || data.readUInt16BE(4) === 0) return undefined;
  let at = HEADER_SIZE;
  for (let label = data[at]; label; label = data[at]) {
    // Nothing is before it that a pointer could lead to.
    if (label > LABEL_MAX) return undefined;
    at += 1 + label;
  }
  // The end of the name, type and class.
  const end = at + 5;
  return end <= data.length ? data.subarray(HEADER_SIZE, end) : undefined;
}

function isCountedLikeAQuery(data: Buffer): boolean {
  const [questions, answers, authorities, additionals = 0] = [4, 6, 8, 10].map((at) =>
    data.readUInt16BE(at),
  );
  return questions === 1 && answers === 0 && authorities === 0 && additionals <= ADDITIONALS_MAX;
}

/** dns-packet does not compress names, so each record gets its name here. */
function encode(query: Query, flags: number, answers: readonly Answer[]): Buffer {
  const recursion = query.recursionDesired ? packet.RECURSION_DESIRED : 0;
  const header = packet.encode({
    type: 'response',
    id: query.id,
    flags: packet.RECURSION_AVAILABLE | recursion | flags,
  });
  header.writeUInt16BE(1, HEADER.questions);
  header.writeUInt16BE(answers.length, HEADER.answers);
  const records = answers.flatMap((answer) => {
    const rooted = packet.encode({ answers: [{ ...answer, name: '.' }] });
    // The root name is one byte.
    return [QUESTION_NAME, rooted.subarray(HEADER_SIZE + 1)];
  });
  return Buffer.concat([header, query.bytes, ...records]);
}
