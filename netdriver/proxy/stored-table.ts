import { rm } from 'node:fs/promises';
import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import { errorMessage } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import * as is from '../../common/system/storage/shape.ts';
import { StoredFormat } from '../../common/system/storage/stored-format.ts';
import { EntrySettings, HostRoute, VirtualHost } from '../../proto/gen/swarm/routes.ts';
import { Coalescer } from '../base/coalescer.ts';
import { StateFile } from '../base/state-file.ts';
import type { RouteTable } from './types.ts';

/** Protobuf messages in base64. */
interface Stored {
  readonly settings: string;
  readonly hosts: readonly string[];
}

const ROUTES_FORMAT = new StoredFormat<Stored>({
  shape: is.object({ settings: is.string, hosts: is.listOf(is.string) }),
});

interface Components extends Pacing {
  readonly logger: Logger;
}

/** The route table on disk, without keys and password hashes, for a reboot without a leader. */
export class StoredTable {
  readonly #components: Components;
  readonly #path: string;
  readonly #file: StateFile<Stored>;
  readonly #encoded = new WeakMap<VirtualHost, string>();
  readonly #writing = new Coalescer(() => this.#write());
  #table: RouteTable | undefined;

  constructor(components: Components, stateDir: string) {
    this.#components = components;
    this.#path = `${stateDir}/routes.json`;
    this.#file = new StateFile(this.#path, ROUTES_FORMAT);
  }

  /** Undefined removes the file. Never rejects. */
  save(table: RouteTable | undefined): Promise<void> {
    this.#table = table;
    return this.#writing.run().catch((error) => this.#warn(error, 'cannot store the route table'));
  }

  /** Undefined if there is none, or it is unreadable. */
  async load(): Promise<RouteTable | undefined> {
    try {
      const stored = await this.#file.load();
      if (!stored) return undefined;
      const slices = new TimeSlices(this.#components, 'load the stored route table');
      const hosts = new Map<string, VirtualHost>();
      for (const text of stored.hosts) {
        const host = VirtualHost.decode(Buffer.from(text, 'base64'));
        hosts.set(host.host, host);
        if (slices.isUsedUp) await slices.next();
      }
      const settings = EntrySettings.decode(Buffer.from(stored.settings, 'base64'));
      return { settings: { ...settings, isKeyless: true }, hosts };
    } catch (error) {
      this.#warn(error, 'ignoring the stored route table');
      return undefined;
    }
  }

  async #write(): Promise<void> {
    const table = this.#table;
    if (!table) return rm(this.#path, { force: true });
    const slices = new TimeSlices(this.#components, 'store the route table');
    const hosts: string[] = [];
    for (const host of table.hosts.values()) {
      const text =
        this.#encoded.get(host) ?? base64(VirtualHost.encode(withoutSecrets(host)).finish());
      this.#encoded.set(host, text);
      hosts.push(text);
      if (slices.isUsedUp) await slices.next();
    }
    const settings = base64(EntrySettings.encode(table.settings).finish());
    await this.#file.save({ settings, hosts }).catch(async (error) => {
      // The previous table may have wider access rules.
      await rm(this.#path, { force: true });
      throw error;
    });
  }

  #warn(error: unknown, message: string): void {
    this.#components.logger.warn({ error: errorMessage(error) }, message);
  }
}

/** A `basic-auth` route without its users answers 503. */
function withoutSecrets({ host, routes, answersChallenges }: VirtualHost): VirtualHost {
  return VirtualHost.create({
    host,
    answersChallenges,
    routes: routes.map((route) => HostRoute.create({ ...route, htpasswd: '' })),
  });
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}
