import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import type { Clock } from '../../common/async/clock.ts';
import { within } from '../../common/async/deadline.ts';
import { Semaphore } from '../../common/async/semaphore.ts';
import type { RuntimeCommand } from './config/index.ts';

const TIMEOUT_MS = 15_000;
/** Below the backlog of HAProxy's socket, beyond which `connect` fails. */
const MAX_CONNECTIONS = 4;

/** A client of one HAProxy process's runtime API. */
export class RuntimeApi {
  readonly #clock: Clock;
  readonly #path: string;
  readonly #connections = new Semaphore(MAX_CONNECTIONS);

  constructor(clock: Clock, path: string) {
    this.#clock = clock;
    this.#path = path;
  }

  async query(command: string): Promise<string> {
    return (await this.#send(command)).trim();
  }

  /** Like `query`, but throws if the reply was cut short, as by the death of the process. */
  async dump(command: string): Promise<string> {
    const reply = await this.#send(command);
    if (!reply.endsWith('\n\n')) throw new Error(`HAProxy truncated its reply to "${command}"`);
    return reply;
  }

  #send(command: string): Promise<string> {
    const late = (): Error => new Error('HAProxy does not answer on its runtime socket');
    return this.#connections.run(() =>
      within(this.#clock, { ms: TIMEOUT_MS, late }, async (signal) => {
        const socket = connect({ path: this.#path, signal });
        socket.write(`${command}\n`);
        return text(socket);
      }),
    );
  }

  /** Throws at the first command that fails. */
  async run(commands: readonly RuntimeCommand[]): Promise<void> {
    for (const command of commands) {
      const reply = await this.query(command.text);
      if (command.success.test(reply)) continue;
      // Further lines may contain a private key.
      throw new Error(`HAProxy refused "${firstLine(command.text)}": ${firstLine(reply)}`);
    }
  }
}

function firstLine(lines: string): string {
  return lines.split('\n', 1).join('');
}
