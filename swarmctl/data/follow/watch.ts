import { setTimeout as delay } from 'node:timers/promises';
import { Reconnect } from '../../reconnect.ts';

const POLL_MS = 250;

/** Yields the result of `read` again and again, through a failover or a daemon restart. */
export async function* watch<T>(read: () => Promise<T>): AsyncGenerator<T, never> {
  for (const reconnect = new Reconnect(); ; ) {
    try {
      yield await read();
      reconnect.reset();
      await delay(POLL_MS);
    } catch (error) {
      await reconnect.after(error);
    }
  }
}
