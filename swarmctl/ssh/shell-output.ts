import { PROVISION_LIMITS } from '../../common/limits/provision.ts';

const RESPONSE = 'HTTP/1.';

/** Returns a filter that drops what a login shell prints before the first HTTP response. */
export function skipShellOutput(): (chunk: Buffer) => Buffer {
  let tail: Buffer | undefined = Buffer.alloc(0);
  let skipped = 0;
  return (chunk) => {
    // Past the limit, the HTTP parser gets the output and rejects it.
    if (!tail || skipped > PROVISION_LIMITS.output.max) return chunk;
    const text: Buffer = Buffer.concat([tail, chunk]);
    const start = text.indexOf(RESPONSE);
    skipped += chunk.length;
    tail = start < 0 ? text.subarray(-RESPONSE.length) : undefined;
    return text.subarray(start < 0 ? text.length : start);
  };
}
