import type { Readable } from 'node:stream';
import { humanSize } from '../../../../common/formats/units.ts';
import { type Session, say } from '../session.ts';

const PROGRESS_MS = 10_000;

/** Reports how much of `stream` has been read while `use` runs, and then closes it. */
export async function withTransfer<T>(
  session: Session,
  stream: Readable,
  use: (data: AsyncIterable<Buffer>) => Promise<T>,
): Promise<T> {
  const began = performance.now();
  let bytes = 0;
  async function* counted(): AsyncGenerator<Buffer> {
    for await (const chunk of stream) {
      bytes += chunk.length;
      yield chunk;
    }
  }
  const report = () =>
    say(session, `  ${humanSize(bytes)} in ${((performance.now() - began) / 1000).toFixed(1)} s`);
  const timer = setInterval(report, PROGRESS_MS);
  try {
    const result = await use(counted());
    report();
    return result;
  } finally {
    clearInterval(timer);
    stream.destroy();
  }
}
