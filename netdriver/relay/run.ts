import { writeFileSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { systemClock } from '../../common/async/clock.ts';
import { errorMessage } from '../../common/base/errors.ts';
import type { RelayPlan } from '../balancer/types.ts';
import { Namespaces } from '../kernel/namespaces.ts';
import { RelaySockets } from '../kernel/sockets/relay-sockets.ts';
import { Relay } from './relay.ts';

/** A line that the daemon says to a relay; it answers each with a `RelayReply`. */
export interface RelayCommand extends RelayPlan {
  /** Without it another relay has the new connections, and this one ends with its last. */
  readonly accepts: boolean;
}

export interface RelayReply {
  readonly error?: string;
  /** The backends that it has connections to. Earlier releases do not say. */
  readonly backends?: readonly string[];
}

/**
 * A process of its own, so that connections outlive the daemon. It does what was said
 * last at the socket, and resolves when nothing is left to do.
 */
export function runRelay(path: string): Promise<void> {
  writeFileSync('/proc/self/comm', 'swarm-relay');
  return new Promise((resolve, reject) => {
    let orders = 0;
    const endIfIdle = () => {
      if (orders === 0 && relay.isIdle) resolve();
    };
    const sockets = new RelaySockets(new Namespaces());
    const relay = new Relay({ clock: systemClock, sockets, onIdle: endIfIdle });
    let turn = Promise.resolve();
    const obey = async (line: string, daemon: Socket) => {
      const { accepts, ...plan } = JSON.parse(line) as RelayCommand;
      const answer: RelayReply = await relay.apply(plan, { accepts }).then(
        (backends) => ({ backends: [...backends] }),
        (error) => ({ error: errorMessage(error) }),
      );
      await new Promise((written) => daemon.write(`${JSON.stringify(answer)}\n`, written));
      orders -= 1;
      endIfIdle();
    };
    const control = createServer((daemon) => {
      daemon.on('error', () => {});
      const lines = createInterface({ input: daemon });
      lines.on('error', () => {}); // The daemon may end at any time.
      lines.on('line', (line) => {
        orders += 1;
        turn = turn.then(() => obey(line, daemon));
      });
    });
    control.on('error', reject).listen(path);
  });
}
