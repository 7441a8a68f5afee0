import { systemClock } from '../../../../common/async/clock.ts';
import { within } from '../../../../common/async/deadline.ts';
import { Semaphore } from '../../../../common/async/semaphore.ts';
import { PROVISION_LIMITS } from '../../../../common/limits/provision.ts';
import { CliError } from '../../../base/cli-error.ts';
import type { SshDestination } from '../../../client/ssh/destination.ts';
import { spawnSsh } from '../../../client/ssh/multiplex.ts';
import { promptSecret } from '../../../options/prompt.ts';
import type { Context } from '../../../output/context.ts';
import { RemoteError } from './errors.ts';
import { type Connection, Machine } from './machine.ts';
import { BOOTSTRAP, Session } from './session.ts';

const LOGIN_TIMEOUT_MS = 45_000;

/** The SSH sessions of one command. The caller must close it. */
export class Fleet {
  readonly #context: Context;
  readonly #canPrompt: boolean;
  readonly #logins: Semaphore;
  readonly #sessions: Session[] = [];
  /** The last sudo password typed for each user name. */
  readonly #passwords = new Map<string, string>();
  #isClosed = false;

  constructor(context: Context) {
    this.#context = context;
    // ssh prompts on the controlling terminal, so concurrent logins would steal each other's input.
    this.#canPrompt = Boolean(context.input.isTTY || context.isTerminal || context.err.raw.isTTY);
    this.#logins = new Semaphore(this.#canPrompt ? 1 : PROVISION_LIMITS.logins.max);
  }

  machine(destination: SshDestination): Machine {
    return new Machine(destination, (machine) => this.#logins.run(() => this.#connect(machine)));
  }

  close(): void {
    this.#isClosed = true;
    for (const session of this.#sessions) session.close();
  }

  async #connect(machine: Machine, options: readonly string[] = []): Promise<Connection> {
    const { name, destination } = machine;
    if (this.#isClosed) throw new CliError(`${name}: cancelled`);
    const session = new Session(name, spawnSsh(destination, BOOTSTRAP, options));
    this.#sessions.push(session);
    const ms = this.#canPrompt ? Infinity : LOGIN_TIMEOUT_MS;
    const remedy = 'Check the address, and that the firewall allows SSH.';
    const late = () => new RemoteError(name, 'unreachable', 'the SSH login timed out', remedy);
    try {
      const login = await within(systemClock, { ms, late }, () =>
        session.open((user, attempt) => this.#sudoPassword(name, user, attempt)),
      );
      return { session, login };
    } catch (error) {
      session.close();
      // A shared connection discards the messages of its jump host, which name the cause.
      const isHidden = error instanceof RemoteError && /Connection closed/.test(error.reason);
      if (isHidden && options.length === 0) return this.#connect(machine, ['-S', 'none']);
      throw error;
    }
  }

  async #sudoPassword(name: string, user: string, attempt: number): Promise<string> {
    const { env, input } = this.#context;
    const known = this.#passwords.get(user) ?? env['SWARM_SUDO_PASSWORD']?.split(/[\r\n]/)[0];
    if (known && attempt === 1) return known;
    if (!input.isTTY) {
      const reason = known ? 'sudo rejected the password' : 'sudo requires a password';
      const remedy = 'Run this on a terminal, set SWARM_SUDO_PASSWORD, or log in as root.';
      throw new RemoteError(name, 'sudo', reason, remedy);
    }
    const question = `[sudo] ${attempt > 1 ? 'rejected; ' : ''}password for ${name}: `;
    const password = await promptSecret({ input, out: this.#context.err }, question).catch(() => {
      // Ctrl-C or Ctrl-D also cancels the logins that are queued.
      this.close();
      throw new CliError('\ncancelled');
    });
    this.#passwords.set(user, password);
    return password;
  }
}
