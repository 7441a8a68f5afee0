import { Socket } from 'node:net';
import { isKernelError, type Kernel, type Netns } from '../kernel/types.ts';
import { anyOf, type PingComponents } from './ping.ts';
import type { Outcome } from './types.ts';

export type Result = Pick<Outcome, 'kind' | 'code'>;

/** Connects by TCP from a port of its own, 0 for any, and lets go at once. */
export function connectOut(
  { clock, kernel }: PingComponents,
  netns: Netns,
  init: {
    readonly address: string;
    /** Default is the kernel's choice. */
    readonly source?: string | undefined;
    readonly port: number;
    readonly mark: number;
    readonly timeoutMs: number;
  },
): Promise<Result> {
  const { address, mark, port, timeoutMs } = init;
  return new Promise((resolve) => {
    const { fd } = kernel.openSocket(netns, {
      protocol: 'tcp',
      address: init.source ?? anyOf(address),
      port: mark,
    });
    const socket = new Socket({ fd, readable: true, writable: true });
    const finish = (result: Result) => {
      timer.cancel();
      socket.destroy();
      resolve(result);
    };
    const timer = clock.setTimer(timeoutMs, () => finish({ kind: 'silent' }));
    socket.on('error', (error) => finish(failureOf(error)));
    socket.connect(port, address, () => finish({ kind: 'answered' }));
  });
}

export function failureOf(error: Error): Result {
  const { code = 'EIO' } = error as NodeJS.ErrnoException;
  return code === 'ECONNREFUSED' ? { kind: 'refused' } : { kind: 'failed', code };
}

export function sourceTo(kernel: Kernel, netns: Netns, address: string): Pick<Outcome, 'source'> {
  try {
    return { source: kernel.nextHop(netns, address).source };
  } catch (error) {
    if (!isKernelError(error)) throw error;
    return {}; // There is no way.
  }
}
