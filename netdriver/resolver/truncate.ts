import packet from 'dns-packet';

export const HEADER_SIZE = 12;
/** Offsets of the header's fields (RFC 1035, section 4.1.1). */
export const HEADER = { flags: 2, questions: 4, answers: 6, authorities: 8, additionals: 10 };
/** The two high bits of a length byte mark a compression pointer. */
const POINTER = 0xc0;
/** Type and class. */
const QUESTION_FIELDS = 4;
/** Type, class, TTL and data length. */
const RECORD_FIELDS = 10;

/**
 * Cuts a response after the last answer record that fits into `size` bytes, and sets TC. The other sections
 * are dropped. Compression pointers stay valid, because they only point backwards.
 */
export function truncate(message: Buffer, size: number): Buffer {
  const hasQuestion = message.readUInt16BE(HEADER.questions) > 0;
  const questionEnd = hasQuestion ? nameEnd(message, HEADER_SIZE) + QUESTION_FIELDS : HEADER_SIZE;
  let end = Math.min(questionEnd, size);
  let kept = 0;
  for (; kept < message.readUInt16BE(HEADER.answers); kept++) {
    const dataAt = nameEnd(message, end) + RECORD_FIELDS;
    if (dataAt > message.length) break;
    const recordEnd = dataAt + message.readUInt16BE(dataAt - 2);
    if (recordEnd > Math.min(size, message.length)) break;
    end = recordEnd;
  }
  const cut = Buffer.from(message.subarray(0, end));
  cut.writeUInt16BE(cut.readUInt16BE(HEADER.flags) | packet.TRUNCATED_RESPONSE, HEADER.flags);
  cut.writeUInt16BE(kept, HEADER.answers);
  cut.writeUInt16BE(0, HEADER.authorities);
  cut.writeUInt16BE(0, HEADER.additionals);
  return cut;
}

function nameEnd(message: Buffer, start: number): number {
  let at = start;
  for (let length = message[at]; length; length = message[at]) {
    if (length >= POINTER) return at + 2;
    at += 1 + length;
  }
  return at + 1;
}
