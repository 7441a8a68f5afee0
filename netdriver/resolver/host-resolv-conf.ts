import { readFileSync } from 'node:fs';
import type { Clock } from '../../common/async/clock.ts';
import { isLoopback, overridden, parseResolvConf, type ResolvConf } from './resolv-conf.ts';

const REREAD_MS = 5000;
const SYSTEMD_STUB = '127.0.0.53';
/** Lists the upstream servers of systemd-resolved's stub. */
const SYSTEMD_PATH = '/run/systemd/resolve/resolv.conf';
const EMPTY: ResolvConf = { nameservers: [], search: [], options: [] };

export interface HostResolvConfInit {
  readonly path?: string | undefined;
  readonly systemdPath?: string;
  /** The daemon's `dns` options. Each non-empty list replaces the host's. */
  readonly overrides?: ResolvConf | undefined;
}

/** The node's DNS defaults: the host's resolv.conf, reread periodically, and the daemon's options. */
export class HostResolvConf {
  readonly #clock: Clock;
  readonly #init: HostResolvConfInit;
  #readAt = Number.NEGATIVE_INFINITY;
  #conf = EMPTY;

  constructor(components: { clock: Clock }, init: HostResolvConfInit = {}) {
    this.#clock = components.clock;
    this.#init = init;
  }

  read(): ResolvConf {
    const now = this.#clock.monotonic();
    if (now - this.#readAt < REREAD_MS) return this.#conf;
    this.#readAt = now;
    const { overrides = EMPTY, path = '/etc/resolv.conf' } = this.#init;
    this.#conf = overridden(parseResolvConf(textOf(path)), overrides);
    return this.#conf;
  }

  /** For a container with its own loopback interface: replaces systemd-resolved's stub by its upstreams. */
  readForContainers(): ResolvConf {
    const conf = this.read();
    const { overrides = EMPTY, systemdPath = SYSTEMD_PATH } = this.#init;
    const isStub = conf.nameservers.join() === SYSTEMD_STUB && overrides.nameservers.length === 0;
    if (!isStub) return conf;
    return { ...conf, nameservers: parseResolvConf(textOf(systemdPath)).nameservers };
  }

  /** There are servers, but containers can reach none of them directly. */
  get isLoopbackOnly(): boolean {
    const hasServers = this.read().nameservers.length > 0;
    return hasServers && this.readForContainers().nameservers.every(isLoopback);
  }
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
