import { errorMessage } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import * as is from '../../common/system/storage/shape.ts';
import { StoredFormat } from '../../common/system/storage/stored-format.ts';
import { StateFile } from '../base/state-file.ts';
import type { Family } from '../kernel/nftables/rule-text.ts';
import { HOST, type Kernel } from '../kernel/types.ts';

export const FORWARDING_SYSCTLS = {
  ip: 'net.ipv4.ip_forward',
  ip6: 'net.ipv6.conf.all.forwarding',
} as const satisfies Record<Family, string>;

/** The families whose forwarding the daemon enabled, and the interfaces that forwarded even before. */
export type EnabledForwarding = { readonly [F in Family]?: readonly string[] | undefined };

interface ForwardingRecord extends EnabledForwarding {
  readonly bootId: string;
}

const FORMAT = new StoredFormat({
  shape: is.object<ForwardingRecord>({
    bootId: is.string,
    ip: is.optional(is.listOf(is.string)),
    ip6: is.optional(is.listOf(is.string)),
  }),
});

export function forwardingFile(stateDir: string): StateFile<ForwardingRecord> {
  return new StateFile(`${stateDir}/forwarding.json`, FORMAT);
}

/**
 * For uninstalling: disables the forwarding that the daemon enabled, which would make the host an open
 * router without our rules. It stays on if a bridge is left, since Docker or libvirt may rely on it by now.
 */
export async function restoreForwarding(kernel: Kernel, stateDir: string): Promise<void> {
  const record = await forwardingFile(stateDir)
    .load()
    .catch(() => undefined);
  if (record?.bootId !== bootIdOf(kernel)) return;
  const links = kernel.links(HOST);
  if (links.some(({ kind }) => kind === 'bridge')) return;
  if (record.ip6) kernel.setSysctls(HOST, { [FORWARDING_SYSCTLS.ip6]: '0' });
  if (!record.ip) return;
  kernel.setSysctls(HOST, { [FORWARDING_SYSCTLS.ip]: '0' });
  for (const { name } of links) {
    if (record.ip.includes(name))
      kernel.setSysctls(HOST, { [`net/ipv4/conf/${name}/forwarding`]: '1' });
  }
}

function bootIdOf(kernel: Kernel): string {
  return kernel.sysctl(HOST, 'kernel.random.boot_id') ?? '';
}

interface Components {
  readonly kernel: Kernel;
  readonly logger: Logger;
  readonly file: Pick<StateFile<ForwardingRecord>, 'loadUnlessDamaged' | 'save'>;
}

/**
 * Remembers whether the daemon or the host enabled IP forwarding. The sysctl cannot tell after a daemon
 * restart, and a firewall flush removes our rules, so the answer is stored, for the current boot. Without a
 * record, forwarding that is on belongs to the host.
 */
export class IpForwarding {
  readonly #components: Components;
  readonly #noDrop: boolean;
  #saved = Promise.resolve();
  #record: ForwardingRecord = { bootId: '' };

  /** With `noDrop`, forwarding is never restricted. */
  constructor(components: Components, init: { readonly noDrop: boolean }) {
    this.#components = components;
    this.#noDrop = init.noDrop;
  }

  async start(): Promise<void> {
    const { file, kernel, logger } = this.#components;
    const bootId = bootIdOf(kernel);
    const stored = await file.loadUnlessDamaged(logger);
    this.#record = stored?.bootId === bootId ? stored : { bootId };
  }

  /** The families in which only container traffic may be forwarded. */
  get restricted(): EnabledForwarding {
    return this.#noDrop ? {} : this.#record;
  }

  /** Resolves when the record is on disk. Never rejects. */
  get saved(): Promise<void> {
    return this.#saved;
  }

  /** Call before enabling forwarding. Returns true if it is off in one of the families. */
  prepare(families: readonly Family[], ownBridges: readonly string[]): boolean {
    const { file, kernel, logger } = this.#components;
    const off = families.filter((one) => kernel.sysctl(HOST, FORWARDING_SYSCTLS[one]) === '0');
    if (off.length === 0) return false;
    this.#record = {
      ...this.#record,
      ...(off.includes('ip') && {
        ip: this.#forwardingInterfaces().filter((name) => !ownBridges.includes(name)),
      }),
      ...(off.includes('ip6') && { ip6: [] }),
    };
    // A slow or full disk must not keep containers off the network.
    this.#saved = file.save(this.#record).catch((error: unknown) => {
      logger.warn(
        { err: errorMessage(error) },
        'cannot record that the daemon enabled IP forwarding',
      );
    });
    if (off.includes('ip6')) this.#keepRouterAdvertisements();
    return true;
  }

  /** IPv4 forwarding can be enabled per interface while the global sysctl is 0. */
  #forwardingInterfaces(): string[] {
    const { kernel } = this.#components;
    const names = kernel.links(HOST).map(({ name }) => name);
    return names.filter((name) => kernel.sysctl(HOST, `net/ipv4/conf/${name}/forwarding`) === '1');
  }

  /** With `accept_ra=1`, a forwarding host ignores router advertisements and loses its default route. */
  #keepRouterAdvertisements(): void {
    const { kernel } = this.#components;
    // `default` covers interfaces that appear later.
    for (const name of ['default', ...kernel.links(HOST).map((link) => link.name)]) {
      const key = `net/ipv6/conf/${name}/accept_ra`;
      if (kernel.sysctl(HOST, key) === '1') kernel.setSysctls(HOST, { [key]: '2' });
    }
  }
}
