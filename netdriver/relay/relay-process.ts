import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync, statSync } from 'node:fs';
import { mkdir, readdir, rm } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { extname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { type Clock, sleep } from '../../common/async/clock.ts';
import { endsWithin } from '../../common/async/deadline.ts';
import { pollInterval } from '../../common/async/poll-interval.ts';
import { errorMessage, SwarmError } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import { atNormalPriority } from '../../common/system/process/priority.ts';
import { needsRelay, type PortRelay, type RelayPlan } from '../balancer/types.ts';
import { Coalescer } from '../base/coalescer.ts';
import type { RelayCommand, RelayReply } from './run.ts';

/** Beside this module in the sources, in dist/ and in the bundle. */
const PROGRAM = new URL(`./relay-main${extname(import.meta.url)}`, import.meta.url);
/** A busy machine may take longer to start one. */
const SYNC_TIMEOUT_MS = 2_000;
const POLL_MS = 20;
const RETRY_MS = 1_000;

interface Components {
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Init {
  /** A folder that is gone after a restart of the machine, as the relays are. */
  readonly runDir: string;
  /** Replaces relay-main.ts. */
  readonly program?: string;
}

/**
 * Has relays run beside the daemon, detached: connections go on while there is none, and the next one finds
 * them by their sockets. There is none while no port needs it. That of an earlier release gets no new
 * connections, and ends with those that it has.
 */
export class RelayProcess implements PortRelay {
  readonly #components: Components;
  readonly #directory: string;
  readonly #program: string;
  /** Has another name when the program is another one. */
  readonly #own: string;
  readonly #work = new Coalescer(() => this.#tell());
  /** By their sockets; undefined before anybody looked for them. */
  #relays: Map<string, RelayLink> | undefined;
  #plan: RelayPlan | undefined;
  #lastError = '';
  /** The backends that the relays had connections to when they were told of `#plan`. */
  #inUse: ReadonlySet<string> | undefined;

  constructor(components: Components, init: Init) {
    this.#components = components;
    this.#directory = join(init.runDir, 'relay');
    this.#program = init.program ?? fileURLToPath(PROGRAM);
    const { ino, mtimeMs } = statSync(this.#program);
    this.#own = join(this.#directory, `${ino}-${Math.floor(mtimeMs)}.sock`);
  }

  /** Other ports must not wait long for these. What goes wrong is logged, and tried again. */
  async apply(plan: RelayPlan): Promise<ReadonlySet<string> | undefined> {
    this.#plan = plan;
    this.#inUse = undefined;
    await endsWithin(this.#components.clock, SYNC_TIMEOUT_MS, this.#try());
    return this.#inUse;
  }

  async #try(): Promise<void> {
    try {
      await this.#work.run();
      this.#lastError = '';
    } catch (error) {
      const text = errorMessage(error);
      const what = 'cannot configure the PROXY protocol relay for published ports';
      if (text !== this.#lastError) this.#components.logger.error({ error: text }, what);
      this.#lastError = text;
      this.#components.clock.setTimer(RETRY_MS, () => this.#try());
    }
  }

  async #tell(): Promise<void> {
    const plan = this.#plan;
    if (!plan) return;
    this.#relays ??= await this.#find();
    const isNeeded = plan.ports.some(needsRelay);
    if (isNeeded && !this.#relays.has(this.#own)) await this.#start(this.#relays);
    // Before others are told to accept no more.
    const own = this.#relays.get(this.#own);
    const answers = own ? [await own.tell({ ...plan, accepts: true })] : [];
    for (const [path, relay] of this.#relays) {
      if (path !== this.#own) answers.push(await relay.tell({ ...plan, accepts: false }));
    }
    if (answers.every((backends) => backends !== undefined)) this.#inUse = new Set(answers.flat());
  }

  async #find(): Promise<Map<string, RelayLink>> {
    const relays = new Map<string, RelayLink>();
    const names = await readdir(this.#directory).catch(() => []);
    for (const name of names.filter((one) => one.endsWith('.sock'))) {
      const path = join(this.#directory, name);
      const socket = await connected(path);
      if (socket) this.#add(relays, path, socket);
      else await rm(path, { force: true });
    }
    return relays;
  }

  #add(relays: Map<string, RelayLink>, path: string, socket: Socket): void {
    relays.set(path, new RelayLink(socket));
    socket.once('close', () => {
      relays.delete(path);
      // Unless it had nothing left to do.
      if (path === this.#own && this.#plan?.ports.some(needsRelay)) void this.#try();
    });
  }

  async #start(relays: Map<string, RelayLink>): Promise<void> {
    await mkdir(this.#directory, { recursive: true, mode: 0o700 });
    // One that an earlier daemon started may have become ready meanwhile.
    const present = await connected(this.#own);
    if (present) return this.#add(relays, this.#own, present);
    await rm(this.#own, { force: true });
    const logFile = join(this.#directory, 'relay.log');
    const child = this.#spawn(logFile);
    const { clock } = this.#components;
    for (;;) {
      const start = clock.monotonic();
      const hasEnded = child.exitCode !== null || child.signalCode !== null;
      const socket = await connected(this.#own);
      if (socket) {
        const what = 'started the PROXY protocol relay';
        this.#components.logger.info({ pid: child.pid }, what);
        return this.#add(relays, this.#own, socket);
      }
      if (hasEnded) {
        throw new SwarmError('SWM_UNAVAILABLE', 'the PROXY protocol relay failed to start', {
          hint: `See its log: ${logFile}.`,
        });
      }
      await sleep(clock, pollInterval(clock.monotonic() - start, POLL_MS));
    }
  }

  #spawn(logFile: string): ChildProcess {
    const log = openSync(logFile, 'a', 0o600);
    // It is as urgent as the containers that it speaks to.
    const child = atNormalPriority(() =>
      spawn(process.execPath, [this.#program, this.#own], {
        detached: true,
        stdio: ['ignore', log, log],
        cwd: '/',
      }),
    );
    closeSync(log);
    child.on('error', () => {}); // It counts as ended.
    child.unref();
    return child;
  }
}

/** The daemon's end of the conversation with a relay. */
class RelayLink {
  readonly #socket: Socket;
  readonly #answers: AsyncIterator<string>;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.#answers = createInterface({ input: socket })[Symbol.asyncIterator]();
  }

  async tell(order: RelayCommand): Promise<RelayReply['backends']> {
    this.#socket.write(`${JSON.stringify(order)}\n`);
    const { done, value } = await this.#answers.next();
    // It may have ended meanwhile, since it had nothing to do. Whoever needs it hears of that.
    const { error, backends }: RelayReply = done ? { backends: [] } : JSON.parse(value);
    if (error) throw new SwarmError('SWM_UNAVAILABLE', error);
    return backends;
  }
}

/** Undefined when nobody listens. */
function connected(path: string): Promise<Socket | undefined> {
  return new Promise((resolve) => {
    const socket = connect(path, () => resolve(socket));
    socket.on('error', () => resolve(undefined));
    socket.unref();
  });
}
