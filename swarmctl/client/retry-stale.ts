import { ApiError } from './client.ts';

const ATTEMPTS = 10;

/** Repeats a read-modify-write while another client's update comes in between. */
export async function retryStale<T>(
  update: () => Promise<T>,
  mayRetry: () => Promise<boolean> = async () => true,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await update();
    } catch (error) {
      const isStale = error instanceof ApiError && error.code === 'SWM_OUT_OF_SEQUENCE';
      if (!isStale || attempt === ATTEMPTS || !(await mayRetry())) throw error;
    }
  }
}
