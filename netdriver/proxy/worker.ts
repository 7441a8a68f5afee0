import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { ignoringErrors } from '../../common/base/system-errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import { Coalescer } from '../base/coalescer.ts';
import {
  addCertificate,
  type CertificateFile,
  type CompiledHost,
  replaceCertificate,
  START_RELAYING,
} from './config/index.ts';
import { type BackendSample, parseSamples, SHOW_BACKENDS } from './counters.ts';
import type { ProxyDirectory } from './directory.ts';
import type { KnownTasks } from './known-tasks.ts';
import { RuntimeApi } from './runtime-api.ts';
import { type WorkerRecord, workerFile } from './saved-state.ts';
import { ServerSync } from './server-sync.ts';
import type { Tally } from './traffic/tally.ts';
import { WorkerTraffic } from './traffic/worker-traffic.ts';

/** A command must fit HAProxy's buffer, which has at least 16 KiB. */
const MAX_COMMAND_LENGTH = 15_000;

export interface WorkerComponents extends Pacing {
  readonly logger: Logger;
  readonly directory: ProxyDirectory;
  readonly tasks: KnownTasks;
  readonly tally: Tally;
}

/** One HAProxy process, which runs one configuration. */
export class Worker {
  readonly id: string;
  readonly servers: ServerSync;
  readonly traffic: WorkerTraffic;
  record: WorkerRecord;
  /** By backend name, as of the last `sample`. */
  samples: ReadonlyMap<string, BackendSample> = new Map();
  /** As of the last `sample`. */
  activeRequests = 0;
  /** As of the last `measureMemory`. */
  memoryBytes = 0;
  /** A command has failed, so its state is unknown. */
  needsReload = false;
  isRetired = false;
  readonly #components: WorkerComponents;
  readonly #api: RuntimeApi;
  readonly #sampling = new Coalescer(() => this.#sample());

  constructor(components: WorkerComponents, id: string, record: WorkerRecord) {
    this.#components = components;
    this.id = id;
    this.record = record;
    this.#api = new RuntimeApi(components.clock, components.directory.workerFile(id, 'sock'));
    const onFailure = (error: unknown): void => this.#fail(error);
    this.servers = new ServerSync({ ...components, api: this.#api, onFailure });
    this.traffic = new WorkerTraffic({ ...components, api: this.#api });
  }

  /** Undefined once it has exited. */
  get pid(): number | undefined {
    return this.#components.directory.pidOf(this.id);
  }

  measureMemory(): void {
    const status = ignoringErrors(['ENOENT', 'ESRCH'], () =>
      readFileSync(`/proc/${this.pid ?? 0}/status`, 'utf8'),
    );
    this.memoryBytes = 1024 * Number(/^RssAnon:\s+(\d+)/m.exec(status ?? '')?.[1] ?? 0);
  }

  /** Leaves new connections and new requests to the current worker. */
  async retire(): Promise<void> {
    if (this.isRetired) return;
    await this.#api.run(START_RELAYING);
    this.servers.stopAdding();
    await this.closeListeners();
    this.isRetired = true;
  }

  /** Also closes each connection after its next response. Unlike a soft stop, this leaves the backends working. */
  closeListeners(): Promise<void> {
    return this.#api.run([{ text: 'shutdown frontend entry', success: /^$|already/ }]);
  }

  /** The number of client connections; undefined if it does not answer. */
  async connections(): Promise<number | undefined> {
    const info = await this.#api.query('show info').catch((error) => this.#fail(error));
    const count = /^CurrConns: (\d+)/m.exec(info ?? '')?.[1];
    return count === undefined ? undefined : Number(count);
  }

  /** Keeps the last samples if it does not answer. */
  sample(): Promise<void> {
    return this.#sampling.run().catch((error) => this.#fail(error));
  }

  /** Resolves with false if the certificates of `hosts` require a reload. */
  async loadCertificates(
    hosts: readonly CompiledHost[],
    configDirectory: string,
  ): Promise<boolean> {
    const loaded = new Map(Object.entries(this.record.certificates));
    const certificates = certificateDigests(hosts);
    if ([...loaded.keys()].some((host) => !Object.hasOwn(certificates, host))) return false;
    const commands = hosts.flatMap(({ host, certificate }) => {
      if (!certificate || loaded.get(host) === certificates[host]) return [];
      return (loaded.has(host) ? replaceCertificate : addCertificate)(certificate, configDirectory);
    });
    if (commands.length === 0) return true;
    if (commands.some(({ text }) => text.length > MAX_COMMAND_LENGTH)) return false;
    await this.#api.run(commands).catch((error) => this.#fail(error));
    if (this.needsReload) return false;
    this.record = { ...this.record, certificates };
    await workerFile(this.#components.directory, this.id).save(this.record);
    return true;
  }

  async #sample(): Promise<void> {
    const csv = await this.#api.query(SHOW_BACKENDS);
    const slices = new TimeSlices(this.#components, "read HAProxy's counters");
    const samples = await slices.run(parseSamples(csv));
    // A process that is killed truncates its reply.
    if (samples.size < this.samples.size) return;
    this.samples = samples;
    this.activeRequests = [...samples.values()].reduce(
      (sum, sample) => sum + sample.activeRequests,
      0,
    );
  }

  #fail(error: unknown): undefined {
    const { pid } = this;
    if (pid && !this.needsReload) {
      this.#components.logger.warn(
        { pid, error: errorMessage(error) },
        'an HAProxy runtime command failed',
      );
    }
    this.needsReload = true;
  }
}

const digests = new WeakMap<CertificateFile, string>();

export function certificateDigests(hosts: readonly CompiledHost[]): WorkerRecord['certificates'] {
  const entries = hosts.flatMap(({ host, certificate }) => {
    if (!certificate) return [];
    const digest =
      digests.get(certificate) ?? createHash('sha256').update(certificate.pem).digest('base64');
    digests.set(certificate, digest);
    return [[host, digest] as const];
  });
  return Object.fromEntries(entries);
}
