import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../common/async/clock.ts';
import { endsWithin } from '../../../common/async/deadline.ts';
import { errorMessage, invalid } from '../../../common/base/errors.ts';
import type { Random } from '../../../common/base/random.ts';
import { type LogAttributes, SHORT_ID } from '../../../common/docker/logs/attributes.ts';
import type { CollectorSettings } from '../../../common/docker/logs/collector-options.ts';
import type { LogConfig, LogSettings } from '../../../common/docker/logs/log-config.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { LogFile } from '../../runtime/io/log-file.ts';
import { encodeRecord, jsonEncoder, type LogLine, Stamper } from '../../runtime/io/log-format.ts';
import { type LogOptions, readLog } from '../../runtime/io/log-reader.ts';
import type { LogPaths } from '../../runtime/io/log-rotation.ts';
import type { ContainerRecord } from '../record/record.ts';
import { lineEncoder } from './collectors/encoder.ts';
import { attributesOf, detailsOf, logSettings, logSource } from './settings.ts';
import { Shipper } from './shipper.ts';
import { Spool } from './spool.ts';

/** How long the backlog of a removed container is still delivered, and for how many of them. */
const LINGER_MS = 60_000;
const LINGERING_MAX = 100;
/** At a daemon stop, how long removed containers get to finish. */
const STOP_TIMEOUT_MS = 1_000;
const DROP_LOG_INTERVAL_MS = 60_000;

export interface ContainerLogsComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly onLogsDropped?: (driver: string, lines: number) => void;
}

export interface ContainerLogsInit {
  readonly containersDir: string;
  /** Apart from the containers' directories, because a spool outlives its container. */
  readonly spoolsDir: string;
  readonly logDefaults?: LogConfig;
  /** Replaces the socket of systemd-journald. */
  readonly journalSocket?: string;
}

/** The logs of all containers: their files, and delivery to collectors. */
export class ContainerLogs {
  /** For new containers. */
  defaults: LogConfig;
  readonly #parts: ContainerLogsComponents;
  readonly #init: ContainerLogsInit;
  readonly #stamper: Stamper;
  readonly #shippers = new Map<string, Shipper>();
  readonly #lingering = new Map<Shipper, Promise<void>>();
  /** Since the daemon started, by driver. */
  readonly #dropped = new Map<string, { lines: number; name: string; loggedAt: number }>();

  constructor(components: ContainerLogsComponents, init: ContainerLogsInit) {
    this.#parts = components;
    this.#init = init;
    this.defaults = init.logDefaults ?? { name: '', options: {} };
    this.#stamper = new Stamper(() => components.clock.now());
  }

  /** `LogPath`: empty for drivers that keep no file for others to read. */
  pathOf(record: ContainerRecord): string {
    const settings = logSettings(record.hostConfig);
    if (!settings || settings.collector) return '';
    const { path, formerPath } = this.#pathsOf(record.id, settings);
    return formerPath && !existsSync(path) && existsSync(formerPath) ? formerPath : path;
  }

  /** Undefined for `none`. */
  filesOf({ hostConfig, id }: ContainerRecord): LogPaths | undefined {
    const settings = logSettings(hostConfig);
    return settings && this.#pathsOf(id, settings);
  }

  /** Whether lines still await delivery to a collector. */
  hasBacklog(id: string): boolean {
    return (this.#shippers.get(id)?.backlog ?? 0) > 0;
  }

  detailsOf(record: ContainerRecord): Record<string, string> {
    return detailsOf(this.#attributesOf(record));
  }

  /** The log for one run of a container; undefined for `none`. Never waits for a collector. */
  async open(record: ContainerRecord): Promise<LogFile | undefined> {
    const settings = logSettings(record.hostConfig);
    if (!settings) return undefined;
    const { collector, driver } = settings;
    const components = { clock: this.#parts.clock, stamper: this.#stamper };
    const init = { ...settings.file, ...this.#pathsOf(record.id, settings) };
    const onDropped = (lines: number) => this.#countDropped(driver, record.name, lines);
    if (!collector) {
      const encode = driver === 'local' ? encodeRecord : jsonEncoder(this.detailsOf(record));
      return new LogFile(components, {
        ...init,
        encode,
        onShed: onDropped,
        onUnwritten: onDropped,
      });
    }
    const shipper = await this.#shipperOf(record, collector);
    // The shipper counts lines that a full disk loses, from the gap in their numbers.
    const log = new LogFile(components, {
      ...init,
      encode: shipper.spool.encode,
      onShed: onDropped,
    });
    shipper.start(this.#encoderOf(record, collector), log);
    return log;
  }

  /** Throws SWM_INVALID_ARGUMENT for the driver `none`. */
  read(
    record: ContainerRecord,
    writer: LogFile | undefined,
    options: LogOptions,
  ): AsyncGenerator<LogLine> {
    const settings = logSettings(record.hostConfig);
    if (settings) return readLog(this.#pathsOf(record.id, settings), writer, options);
    throw invalid('configured logging driver does not support reading');
  }

  /** After adoption: delivers the backlog of stopped containers, and deletes orphaned spools. */
  async resume(recordOf: (id: string) => ContainerRecord | undefined): Promise<void> {
    for (const id of await readdir(this.#init.spoolsDir).catch(() => [])) {
      if (this.#shippers.has(id)) continue;
      const record = recordOf(id);
      const collector = record && logSettings(record.hostConfig)?.collector;
      try {
        if (!collector) await this.#deleteSpool(id);
        else (await this.#shipperOf(record, collector)).start(this.#encoderOf(record, collector));
      } catch (error) {
        this.#parts.logger.warn({ id, err: errorMessage(error) }, 'cannot open a log spool');
      }
    }
  }

  /** For a removed container. Its backlog is delivered in the background, as `run --rm` needs. */
  async release({ id, name, hostConfig }: ContainerRecord): Promise<void> {
    const shipper = this.#shippers.get(id);
    if (!shipper) return;
    this.#shippers.delete(id);
    const [oldest] = this.#lingering.keys();
    if (this.#lingering.size >= LINGERING_MAX) await oldest?.stop();
    const linger = async () => {
      await endsWithin(this.#parts.clock, LINGER_MS, shipper.finished());
      await shipper.stop();
      this.#countDropped(hostConfig.LogConfig?.Type ?? '', name, shipper.backlog);
      this.#lingering.delete(shipper);
      // The next daemon deletes what is left.
      await this.#deleteSpool(id).catch(() => {});
    };
    const lingering = linger();
    this.#lingering.set(shipper, lingering);
    if (shipper.backlog === 0) await lingering;
  }

  /** Call once the containers' logs are closed. */
  async stop(): Promise<void> {
    const all = [...this.#shippers.values(), ...this.#lingering.keys()];
    const lingering = [...this.#lingering.values()];
    // Interrupting a batch would repeat it after the restart.
    const healthy = all.filter(({ problem }) => !problem).map((shipper) => shipper.finished());
    await endsWithin(this.#parts.clock, STOP_TIMEOUT_MS, Promise.all(healthy));
    await Promise.all([...all.map((shipper) => shipper.stop()), ...lingering]);
  }

  /** For `info`: one line per collector that is down, and per driver that has dropped lines. */
  warnings(): string[] {
    const stuck = new Map<string, { containers: number; lines: number; problem: string }>();
    const all = [...this.#shippers.values(), ...this.#lingering.keys()];
    for (const { backlog, collector, problem } of all) {
      if (!problem) continue;
      const { containers = 0, lines = 0 } = stuck.get(collector) ?? {};
      stuck.set(collector, { containers: containers + 1, lines: lines + backlog, problem });
    }
    return [
      ...[...stuck].map(
        ([collector, { containers, lines, problem }]) =>
          `cannot deliver logs to ${collector} (${problem}): ` +
          `${lines} line(s) of ${containers} container(s) wait on disk`,
      ),
      ...[...this.#dropped].map(
        ([driver, { lines, name }]) =>
          `the ${driver} log driver has dropped ${lines} line(s) since the daemon started, ` +
          `most recently of container ${name}`,
      ),
    ];
  }

  #pathsOf(id: string, { collector, driver }: LogSettings): LogPaths {
    if (collector) return Spool.pathsIn(join(this.#init.spoolsDir, id));
    const dir = join(this.#init.containersDir, id);
    const cri = join(dir, 'container.log');
    return driver === 'local'
      ? { path: cri }
      : { path: join(dir, `${id}-json.log`), formerPath: cri };
  }

  async #shipperOf({ id, name }: ContainerRecord, collector: CollectorSettings): Promise<Shipper> {
    const known = this.#shippers.get(id);
    if (known) return known;
    const { clock, logger } = this.#parts;
    const { journalSocket: path, spoolsDir } = this.#init;
    const spool = await Spool.open(join(spoolsDir, id));
    const settings: CollectorSettings =
      collector.driver === 'journald' && path
        ? { ...collector, address: { transport: 'unixgram', path } }
        : collector;
    const onDropped = (lines: number) => this.#countDropped(collector.driver, name, lines);
    const shipper = new Shipper(
      { clock, logger: logger.child({ id }) },
      { spool, settings, onDropped },
    );
    this.#shippers.set(id, shipper);
    return shipper;
  }

  #encoderOf(record: ContainerRecord, collector: CollectorSettings) {
    const { extra, tag } = this.#attributesOf(record);
    const sender = { ...logSource(record), extra, tag: tag || record.id.slice(0, SHORT_ID) };
    return lineEncoder(collector, sender, this.#parts.random);
  }

  /** A template that passed validation can still fail, as after a rename; the container must run. */
  #attributesOf(record: ContainerRecord): LogAttributes {
    try {
      return attributesOf(record);
    } catch (error) {
      this.#parts.logger.warn(
        { id: record.id, err: errorMessage(error) },
        'logs get no attributes',
      );
      return { extra: {}, tag: undefined };
    }
  }

  #countDropped(driver: string, name: string, lines: number): void {
    if (lines === 0) return;
    const { clock, logger, onLogsDropped } = this.#parts;
    const total = this.#dropped.get(driver) ?? { lines: 0, name, loggedAt: -DROP_LOG_INTERVAL_MS };
    this.#dropped.set(driver, Object.assign(total, { lines: total.lines + lines, name }));
    onLogsDropped?.(driver, lines);
    if (clock.monotonic() - total.loggedAt < DROP_LOG_INTERVAL_MS) return;
    total.loggedAt = clock.monotonic();
    logger.warn({ driver, container: name, lines, total: total.lines }, 'dropped log lines');
  }

  #deleteSpool(id: string): Promise<void> {
    return rm(join(this.#init.spoolsDir, id), { recursive: true, force: true });
  }
}
