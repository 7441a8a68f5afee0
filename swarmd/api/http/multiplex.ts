import { frame } from '../../../common/docker/multiplex.ts';
import { httpErrorOf } from './errors.ts';

/** The frames of `source`; if it fails, the reason is the last one, and no failure any more. */
export async function* endingInError(source: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  try {
    yield* source;
  } catch (error) {
    yield frame('error', Buffer.from(httpErrorOf(error).message));
  }
}
