import { isDeepStrictEqual } from 'node:util';
import { errorMessage } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import { overlaps } from '../../common/net/dual-stack.ts';
import * as is from '../../common/system/storage/shape.ts';
import { StoredFormat } from '../../common/system/storage/stored-format.ts';
import { StateFile } from '../base/state-file.ts';
import { HOST, type Kernel, type Route } from '../kernel/types.ts';

const MAIN_TABLE = 254;
/** Measurements fall short by as much. Where the device has that limit itself, the kernel knows. */
const PRECISION = 12;

interface Hop {
  readonly dev: string;
  readonly via?: string;
}

/** A route of the host to one other node, for packets of at most `mtu` bytes. */
interface PathRoute extends Hop {
  /** CIDR of one address. */
  readonly to: string;
  readonly mtu: number;
}

interface PathRoutesFile {
  readonly routes: readonly PathRoute[];
}

const FORMAT = new StoredFormat({
  shape: is.object<PathRoutesFile>({
    routes: is.listOf(
      is.object<PathRoute>({
        to: is.string,
        mtu: is.number,
        dev: is.string,
        via: is.optional(is.string),
      }),
    ),
  }),
});

export function pathRoutesFile(stateDir: string): StateFile<PathRoutesFile> {
  return new StateFile(`${stateDir}/path-routes.json`, FORMAT);
}

/** Removes what a daemon that is gone left of them. */
export async function clearPathRoutes(kernel: Kernel, stateDir: string): Promise<void> {
  const record = await pathRoutesFile(stateDir)
    .load()
    .catch(() => undefined);
  const ops = (record?.routes ?? []).map(
    (route) => ({ op: 'del-route', ...hopOf(route), to: route.to }) as const,
  );
  await kernel.tryApply(HOST, ops);
}

interface Components {
  readonly kernel: Kernel;
  readonly logger: Logger;
  /** So that the next life of the daemon knows which routes are its own. */
  readonly file: StateFile<PathRoutesFile>;
}

/**
 * Tells the kernel of this host how large packets may be on the way to some of the other nodes. It is a route
 * that leads where packets go anyway, and has an MTU. From it the kernel knows what containers of all
 * overlays are to be told when they send more, without a change to any of their devices.
 */
export class PathRoutes {
  readonly #components: Components;
  #routes: readonly PathRoute[] = [];

  constructor(components: Components) {
    this.#components = components;
  }

  async start(): Promise<void> {
    const { file, logger } = this.#components;
    this.#routes = (await file.loadUnlessDamaged(logger))?.routes ?? [];
  }

  mtuTo(address: string): number | undefined {
    return this.#routes.find(({ to }) => to === hostPrefix(address))?.mtu;
  }

  /** Without `mtu` packets may again be as large as the device allows. False where others decide the way. */
  async set(address: string, mtu: number | undefined): Promise<boolean> {
    const { kernel } = this.#components;
    const to = hostPrefix(address);
    const old = this.#routes.find((route) => route.to === to);
    if (old) {
      await kernel.tryApply(HOST, [{ op: 'del-route', ...hopOf(old), to }]);
      await this.#keep(this.#routes.filter((route) => route !== old));
    }
    if (mtu === undefined) return true;
    const hop = this.#hopTo(address);
    if (!hop) return false;
    const device = kernel.links(HOST).find(({ name }) => name === hop.dev);
    if (device && device.mtu <= mtu + PRECISION) return true;
    const route = { to, ...hop, mtu };
    await this.#keep([...this.#routes, route]);
    await kernel.apply(HOST, [{ op: 'set-route', ...route }]);
    return true;
  }

  /** There are no other nodes any more. */
  async clear(): Promise<void> {
    for (const { to } of this.#routes) await this.set(to.split('/')[0] as string, undefined);
  }

  /** To be called when routes of the host may have changed: ours lead where the others do. */
  async follow(): Promise<void> {
    if (this.#routes.length === 0) return;
    const present = this.#mainRoutes();
    for (const route of this.#routes) {
      const isThere = present.some(({ to, dev }) => to === route.to && dev === route.dev);
      const others = present.filter(({ to }) => to !== route.to);
      const hop = hopAmong(others, route.to);
      if (isThere && isDeepStrictEqual(hop, hopOf(route))) continue;
      await this.set(route.to.split('/')[0] as string, route.mtu);
    }
  }

  /** Undefined for a node to which somebody made a route of its own, or a policy. */
  #hopTo(address: string): Hop | undefined {
    const routes = this.#mainRoutes();
    const to = hostPrefix(address);
    const hop = routes.some((route) => route.to === to) ? undefined : hopAmong(routes, to);
    try {
      const { dev, via } = this.#components.kernel.nextHop(HOST, address);
      return hop && hop.dev === dev && hop.via === via ? hop : undefined;
    } catch {
      return undefined;
    }
  }

  #mainRoutes(): Route[] {
    return this.#components.kernel.routes(HOST).filter(({ table }) => table === MAIN_TABLE);
  }

  async #keep(routes: readonly PathRoute[]): Promise<void> {
    this.#routes = routes;
    // A full disk must not leave a path without its limit.
    await this.#components.file.save({ routes }).catch((error: unknown) => {
      this.#components.logger.warn({ err: errorMessage(error) }, 'cannot store the path MTUs');
    });
  }
}

/** Where the longest prefix leads. */
function hopAmong(routes: readonly Route[], to: string): Hop | undefined {
  const [best] = routes
    .filter((route) => route.to.includes(':') === to.includes(':') && overlaps(route.to, to))
    .sort((a, b) => Number(b.to.split('/')[1]) - Number(a.to.split('/')[1]));
  return best && hopOf(best);
}

function hopOf({ dev, via }: { readonly dev: string; readonly via?: string | undefined }): Hop {
  return { dev, ...(via ? { via } : {}) };
}

function hostPrefix(address: string): string {
  return `${address}/${address.includes(':') ? 128 : 32}`;
}
