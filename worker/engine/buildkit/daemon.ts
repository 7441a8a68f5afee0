import { execFile, spawn } from 'node:child_process';
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type Clock, sleep, type Timer } from '../../../common/async/clock.ts';
import { Mutex } from '../../../common/async/semaphore.ts';
import { errorMessage, SwarmError } from '../../../common/base/errors.ts';
import { errorCode } from '../../../common/base/system-errors.ts';
import { ToolVersion } from '../../../common/formats/tool-version.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { isSocketListening } from '../../../common/net/socket-probe.ts';
import { atNormalPriority } from '../../../common/system/process/priority.ts';
import { isTooOld, REQUIRED_PROGRAMS } from '../../../common/system/required-programs.ts';
import { CERTIFICATES_DIR } from '../../runtime/image/registry/connection.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { kill, runningPid } from '../../runtime/system/processes.ts';
import type { StepNetwork, StepNetworks } from '../build/step-networks.ts';
import { buildkitdConfig, cniFiles } from './config.ts';

/** The first release with a list of exporters. It also has the fixes of CVE-2024-23651 to 23653. */
const IDLE_TIMEOUT_MS = 60_000;
const START_TIMEOUT_MS = 120_000;
const STOP_TIMEOUT_MS = 10_000;
const POLL_MS = 25;
const KEPT_LOG_CHARACTERS = 2048;
const HINT =
  'Install BuildKit on the node, with buildkitd in the PATH of swarmd, or build without it: DOCKER_BUILDKIT=0 docker build, or swarmctl build.';

export interface BuildkitdComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly runtime: Runtime;
  readonly networks: Pick<StepNetworks, 'open'>;
}

export interface BuildkitdInit {
  /** BuildKit's metadata; the cached layers are in containerd. */
  readonly dir: string;
  readonly runDir: string;
  readonly program?: string;
}

interface Running {
  hasExited: boolean;
  /** Never rejects. */
  stop(): Promise<void>;
}

/**
 * A private buildkitd, which runs only while it is used. Each start picks up an upgraded binary and
 * changed registry settings.
 */
export class Buildkitd {
  readonly socket: string;
  readonly #components: BuildkitdComponents;
  readonly #dir: string;
  readonly #program: string;
  readonly #configFile: string;
  readonly #pidFile: string;
  readonly #transitions = new Mutex();
  #running: Running | undefined;
  #users = 0;
  #idle: Timer | undefined;

  constructor(components: BuildkitdComponents, init: BuildkitdInit) {
    this.#components = components;
    this.#dir = init.dir;
    this.#program = init.program ?? 'buildkitd';
    this.socket = join(init.runDir, 'buildkitd.sock');
    this.#configFile = join(init.runDir, 'buildkitd.toml');
    this.#pidFile = join(init.runDir, 'buildkitd.pid');
  }

  /** Kills the buildkitd of a daemon that crashed. */
  async killLeftover(): Promise<void> {
    const pid = await runningPid(this.#pidFile, this.#configFile);
    if (pid) kill(pid);
  }

  /** Resolves when it listens, and keeps it running until `done` settles. Throws SWM_FAILED_PRECONDITION. */
  async use(done: Promise<unknown>): Promise<void> {
    this.#users++;
    this.#idle?.cancel();
    const release = () => {
      if (--this.#users > 0) return;
      this.#idle = this.#components.clock.setTimer(IDLE_TIMEOUT_MS, () => void this.stop());
    };
    done.then(release, release);
    await this.#transitions.run(async () => {
      if (this.#running && !this.#running.hasExited) return;
      await this.#stop();
      await this.#start();
    });
  }

  stop(): Promise<void> {
    this.#idle?.cancel();
    return this.#transitions.run(() => this.#stop());
  }

  async #stop(): Promise<void> {
    await this.#running?.stop();
    this.#running = undefined;
  }

  async #start(): Promise<void> {
    const { clock, logger, networks } = this.#components;
    await this.#checkVersion();
    const network = await networks.open('');
    const closeNetwork = () =>
      network.close().catch((err) => logger.warn({ err }, "cannot remove BuildKit's sandbox"));
    await this.#configure(network).catch(async (error) => {
      await closeNetwork();
      throw error;
    });
    const child = atNormalPriority(() =>
      spawn(this.#program, ['--config', this.#configFile], {
        stdio: ['ignore', 'ignore', 'pipe'],
        env: this.#environment(),
      }),
    );
    let log = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      logger.debug({ text }, 'buildkitd');
      log = (log + text).slice(-KEPT_LOG_CHARACTERS);
    });
    const exited = new Promise((resolve) => child.once('close', resolve).on('error', resolve));
    const running: Running = {
      hasExited: false,
      stop: async () => {
        child.kill('SIGTERM');
        const timer = clock.setTimer(STOP_TIMEOUT_MS, () => child.kill('SIGKILL'));
        await exited;
        timer.cancel();
        await closeNetwork();
      },
    };
    void exited.then(() => {
      running.hasExited = true;
    });
    this.#running = running;
    await writeFile(this.#pidFile, `${child.pid}\n`);
    const deadline = clock.monotonic() + START_TIMEOUT_MS;
    while (!(await isSocketListening(this.socket))) {
      if (running.hasExited || clock.monotonic() > deadline) {
        await this.#stop();
        throw unusable(`buildkitd did not start: ${log.trim().split('\n').at(-1) || 'no output'}`);
      }
      await sleep(clock, POLL_MS);
    }
    logger.info({ pid: child.pid }, 'started buildkitd');
  }

  /** Without the variables of systemd, which would make buildkitd act as the service. */
  #environment(): NodeJS.ProcessEnv {
    const { PATH, SSL_CERT_DIR, SSL_CERT_FILE } = process.env;
    const { proxy } = this.#components.runtime.registries;
    return {
      ...{ PATH, SSL_CERT_DIR, SSL_CERT_FILE, HOME: this.#dir },
      ...{ HTTP_PROXY: proxy?.httpProxy, HTTPS_PROXY: proxy?.httpsProxy, NO_PROXY: proxy?.noProxy },
    };
  }

  async #checkVersion(): Promise<void> {
    const asking = promisify(execFile)(this.#program, ['--version'], { timeout: START_TIMEOUT_MS });
    const { stdout } = await asking.catch((error) => {
      if (errorCode(error) !== 'ENOENT') throw unusable(`buildkitd: ${errorMessage(error)}`);
      throw unusable(
        'building with buildx requires buildkitd, which is not installed on this node',
      );
    });
    if (!isTooOld('buildkitd', stdout)) return;
    throw unusable(
      `buildkitd ${REQUIRED_PROGRAMS.buildkitd.minimum} or later is required, and this node has ${new ToolVersion(stdout)}`,
    );
  }

  async #configure({ netnsPath, resolvConf = '' }: StepNetwork): Promise<void> {
    const { client, registries, snapshotter } = this.#components.runtime;
    const cniDir = join(this.#dir, 'cni');
    await mkdir(cniDir, { recursive: true, mode: 0o700 });
    for (const [name, text] of Object.entries(netnsPath ? cniFiles(netnsPath) : {})) {
      await writeFile(join(cniDir, name), text, { mode: 0o700 });
    }
    const { certificatesDir = CERTIFICATES_DIR, insecureRegistries, mirrors = [] } = registries;
    const hosts = await readdir(certificatesDir).catch(() => []);
    const config = buildkitdConfig({
      root: this.#dir,
      socket: this.socket,
      containerd: { address: client.address, namespace: client.namespace, snapshotter },
      cniDir: netnsPath && cniDir,
      resolvConf,
      insecureRegistries,
      certificateDirs: new Map(hosts.map((host) => [host, join(certificatesDir, host)])),
      mirrors,
    });
    await writeFile(this.#configFile, config, { mode: 0o600 });
    await rm(this.socket, { force: true });
  }
}

function unusable(message: string): SwarmError {
  return new SwarmError('SWM_FAILED_PRECONDITION', message, { hint: HINT });
}
