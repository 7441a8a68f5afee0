import { fstatSync } from 'node:fs';
import { isatty } from 'node:tty';
import { systemClock } from '../../common/async/clock.ts';
import type { LogReader } from '../../common/log/line.ts';
import { createLogger, type Logger } from '../../common/log/logger.ts';
import { sendDatagram } from '../../netdriver/index.ts';
import { readOptions } from '../options/read-options.ts';
import { isHostShuttingDown } from '../supervision/host-state.ts';
import { consumeSupervisionEnv, type PassedSocket } from '../supervision/supervision.ts';
import { Supervisor, statusLine } from '../supervision/supervisor.ts';
import { refuseWaiting } from '../supervision/unserved-sockets.ts';
import { Daemon } from '../wiring/daemon.ts';
import { explain } from './explain.ts';
import { setGrpcLogger } from './grpc-log.ts';

const STDOUT = 1;
const KEEP_ALIVE_MS = 24 * 3_600_000;

interface Running {
  readonly daemon: Daemon;
  readonly logger: Logger;
  readonly supervisor: Supervisor;
  readonly argv: readonly string[];
}

/** Starts the daemon and resolves when it serves; from then on it does what signals tell it. */
export async function run(argv: readonly string[]): Promise<void> {
  // The clock's timers do not keep Node running, and nothing listens early in a start or late in a stop.
  setInterval(() => {}, KEEP_ALIVE_MS);
  const reader = logReader(process.env);
  const logger = createLogger('info', reader);
  setGrpcLogger(logger);
  process.on('unhandledRejection', (reason) => {
    logger.error({ err: reason }, 'unhandled rejection');
  });
  let daemon: Daemon | undefined;
  let passed: readonly PassedSocket[] = [];
  try {
    const supervision = consumeSupervisionEnv(process.env, process.pid);
    passed = supervision.passed;
    const options = readOptions(argv);
    logger.level = options.logLevel;
    const monotonicUs = () => process.hrtime.bigint() / 1_000n;
    const supervisor = new Supervisor(
      { clock: systemClock, logger, monotonicUs, send: sendDatagram },
      supervision,
    );
    daemon = new Daemon(
      {
        logger,
        passedSockets: passed,
        onState: (state) => supervisor.status(statusLine(state)),
      },
      options,
    );
    const started = daemon.start().then(() => supervisor.ready());
    handleSignals({ daemon, logger, supervisor, argv }, started);
    await started;
  } catch (error) {
    logger.fatal({ err: error }, 'swarmd could not start');
    // The log may be in a file that nobody looks at now.
    if (reader === 'program') explain(error);
    await refuseWaiting(passed, error);
    await daemon?.stop().catch(() => undefined);
    process.exit(1);
  }
}

function handleSignals(running: Running, started: Promise<void>): void {
  const { logger, supervisor } = running;
  let stopping = false;
  const onSignal = (signal: NodeJS.Signals) => {
    if (stopping) return;
    stopping = true;
    supervisor.stopping();
    stop(running, signal, started).then(
      () => process.exit(0),
      (error: unknown) => {
        logger.error({ err: error }, 'did not stop cleanly');
        process.exit(1);
      },
    );
  };
  for (const signal of ['SIGTERM', 'SIGINT', 'SIGPWR']) process.on(signal, onSignal);
  // One after the other, and none before all has started.
  let last = started;
  process.on('SIGHUP', () => {
    last = last.then(() => reload(running));
  });
}

async function stop(running: Running, signal: string, started: Promise<void>): Promise<void> {
  const { daemon, logger, supervisor } = running;
  if (signal !== 'SIGPWR' && !(supervisor.isPresent && (await isHostShuttingDown()))) {
    logger.info({ signal }, 'stopping; containers keep running');
    return daemon.stop();
  }
  logger.info({ signal }, 'the host is shutting down: stopping all containers');
  await started;
  supervisor.status('Stopping containers');
  supervisor.extendStopTimeout();
  await daemon.shutDown();
  logger.info('all containers have stopped');
}

async function reload({ daemon, logger, supervisor, argv }: Running): Promise<void> {
  supervisor.reloading();
  try {
    await daemon.reload(readOptions(argv));
  } catch (error) {
    logger.error({ err: error }, 'invalid configuration: keeping the running one');
  }
  supervisor.ready();
}

function logReader(env: NodeJS.ProcessEnv): LogReader {
  if (isatty(STDOUT)) return 'terminal';
  const { dev, ino } = fstatSync(STDOUT, { bigint: true });
  // Also set where a shell of the service leads the output elsewhere.
  return env['JOURNAL_STREAM'] === `${dev}:${ino}` ? 'journal' : 'program';
}
