import { isDeepStrictEqual } from 'node:util';
import { errorMessage, SwarmError } from '../../common/base/errors.ts';
import type { Random } from '../../common/base/random.ts';
import type { Logger } from '../../common/log/logger.ts';
import * as is from '../../common/system/storage/shape.ts';
import { StoredFormat } from '../../common/system/storage/stored-format.ts';
import { Coalescer } from '../base/coalescer.ts';
import { TABLE } from '../base/names.ts';
import { StateFile } from '../base/state-file.ts';
import type { EspState, IpsecOp } from '../kernel/encryption.ts';
import { TableWriter } from '../kernel/nftables/table-writer.ts';
import { HOST, type Kernel } from '../kernel/types.ts';
import {
  type EspView,
  espOps,
  guardRules,
  hasDuplicateSpis,
  idOf,
  isOurs,
  KEY_BYTES,
  nameOf,
  outboundAfter,
  type Ports,
  planEsp,
  policies,
  removals,
  reqidOf,
  supersededBy,
} from './esp-plan.ts';

const NONCE_BYTES = 16;
const BOOT_ID = 'kernel/random/boot_id';
const LOOPBACK = { ipv4: '127.0.0.1', ipv6: '::1' } as const;

/** Kept on disk: which states were made since the nonce was drawn. */
export interface EspRecord {
  readonly bootId: string;
  /** 16 bytes in base64. */
  readonly nonce: string;
  /** States to send with that the kernel has, by name. One that it lost cannot be made again. */
  readonly leaving: readonly string[];
  /** Those that were removed while their keys are in use. */
  readonly spent: readonly string[];
  /** The `reqid`s of the keys that were known last. */
  readonly keys: readonly number[];
  /** The port that there are policies for; 0 for none. */
  readonly port: number;
}

const FORMAT = new StoredFormat({
  shape: is.object<EspRecord>({
    bootId: is.string,
    nonce: is.string,
    leaving: is.listOf(is.string),
    spent: is.listOf(is.string),
    keys: is.listOf(is.number),
    port: is.number,
  }),
});

export function espFile(stateDir: string): StateFile<EspRecord> {
  return new StateFile(`${stateDir}/esp.json`, FORMAT);
}

type EspKernel = Pick<
  Kernel,
  'applyIpsec' | 'espStates' | 'nft' | 'nftTable' | 'removeNftTable' | 'sysctl'
>;

interface Components {
  readonly kernel: EspKernel;
  readonly random: Random;
  readonly logger: Logger;
  readonly file: StateFile<EspRecord>;
}

/**
 * The IPsec states and policies by which packets of encrypted overlays travel between nodes. They are made
 * for the first such network, and stay until the node leaves the swarm.
 *
 * A state counts its packets from one, and two packets with one key and one number would give both away. So
 * no state to send with is ever made twice: every key is derived from a nonce of this node, and when the
 * kernel has lost a state, as by a reboot, there is a new nonce. The others learn it from the managers.
 */
export class Esp {
  readonly #components: Components;
  readonly #guard: TableWriter;
  readonly #syncing = new Coalescer(() => this.#sync());
  /** Undefined where the kernel cannot encrypt at all. */
  #record: EspRecord | undefined;
  /** Why it cannot, by family; '' where it can. Each has a module of its own. */
  #obstacles = { ipv4: '', ipv6: '' };
  #told: Pick<EspView, 'keys' | 'members'> | undefined;
  #self: (Ports & { readonly nodeId: string }) | undefined;
  #isNeeded = false;
  #onNonce: () => void = () => {};

  constructor(components: Components) {
    this.#components = components;
    this.#guard = new TableWriter(components, { netns: HOST });
  }

  /** What the managers are to tell the others of this node; empty when its kernel cannot encrypt. */
  get nonce(): Buffer {
    const nonce = this.#obstacle === '' ? this.#record?.nonce : undefined;
    return Buffer.from(nonce ?? '', 'base64');
  }

  /** Calls `listener` when there is a new nonce. */
  onNonce(listener: () => void): void {
    this.#onNonce = listener;
  }

  async start(): Promise<void> {
    for (const family of ['ipv4', 'ipv6'] as const) {
      const trying = this.#tryKernel(LOOPBACK[family]);
      this.#obstacles[family] = await trying.then(() => '', errorMessage);
    }
    if (this.#obstacles.ipv4 && this.#obstacles.ipv6) return;
    // A damaged file says nothing of what was made, as a missing one.
    const record = await this.#components.file.loadUnlessDamaged(this.#components.logger);
    if (record && !this.#isSpent(record)) this.#record = record;
    else await this.#renew(record?.port ?? 0);
  }

  stop(): Promise<void> {
    return this.#syncing.stop();
  }

  /** `isNeeded`: there is an encrypted network already, from an earlier life of the daemon. */
  join({ isNeeded, ...self }: Ports & { nodeId: string; isNeeded: boolean }): void {
    this.#self = self;
    this.#isNeeded ||= isNeeded;
  }

  /**
   * What the managers say. Resolves when it has been followed; failures are logged, and the next news, or the
   * next look, tries again.
   */
  async learn(told: Pick<EspView, 'keys' | 'members'>): Promise<void> {
    // Managers of a release without encrypted networks have none.
    if (told.keys.length === 0) return;
    this.#told = told;
    if (!this.#isNeeded) return;
    try {
      await this.#syncing.run();
    } catch (error) {
      const details = { error: errorMessage(error) };
      this.#components.logger.error(details, 'cannot update the keys of encrypted networks');
    }
  }

  /**
   * To be awaited before a device of an encrypted network is made, and now and then while there is one.
   * Throws SWM_FAILED_PRECONDITION when the kernel cannot encrypt.
   */
  async protect(network: string): Promise<void> {
    if (!this.#record || this.#obstacle) {
      throw new SwarmError(
        'SWM_FAILED_PRECONDITION',
        `network ${network} is encrypted, but this node's kernel does not support IPsec: ${this.#obstacle}`,
        {
          hint: 'Encryption requires IPsec with ESP and AES-GCM: the modules xfrm_user, esp4 or esp6, and gcm.',
        },
      );
    }
    this.#isNeeded = true;
    await this.#syncing.run();
    if (this.#self) await this.#guard.set(guardRules(this.#self));
  }

  /** As `TableWriter.repair`. */
  repairRules(): Promise<string | undefined> {
    return this.#guard.repair();
  }

  /** The node left its swarm, and has no encrypted network any more. */
  async leave(): Promise<void> {
    this.#isNeeded = false;
    this.#told = undefined;
    this.#self = undefined;
    if (!this.#record?.port) return;
    await this.#guard.set();
    await clearIpsec(this.#components.kernel, this.#record.port);
    await this.#renew(0);
  }

  async #sync(): Promise<void> {
    const [record, self, told] = [this.#record, this.#self, this.#told];
    if (!record || !self) return;
    const { kernel, logger } = this.#components;
    const { port, nodeId } = self;
    if (!told) {
      // The states of an earlier life of the daemon work on until the managers are heard.
      await this.#save({ ...record, port });
      return kernel.applyIpsec(policies(self, record.keys[1]));
    }
    const { keys } = told;
    const plan = planEsp({ ...told, nodeId, nonce: this.nonce });
    const isRepeated = plan.leaving.some((state) => record.spent.includes(idOf(state)));
    if (isRepeated || this.#isSpent(record, keys[1]) || hasDuplicateSpis(plan.arriving)) {
      logger.warn(
        'rekeying encrypted networks: IPsec states are missing from the kernel or too old',
      );
      await kernel.applyIpsec(policies(self));
      await this.#renew(port);
      this.#onNonce();
      return;
    }
    const present = this.#present();
    const leaving = outboundAfter(plan, present, keys);
    const reqids = keys.map(reqidOf);
    const spent = [...record.spent, ...supersededBy(plan, present).map(idOf)].filter((id) =>
      reqids.some((reqid) => id.startsWith(`${reqid} `)),
    );
    await this.#save({ ...record, port, leaving, spent, keys: reqids });
    await kernel.applyIpsec(espOps(plan, present, { ...self, keys }));
  }

  /**
   * Whether a state could be made for the second time: the kernel lost some, or the managers went back to keys
   * of the past, as after a backup was restored.
   */
  #isSpent(record: EspRecord, sending?: Uint8Array): boolean {
    if (record.bootId !== this.#bootId) return true;
    const there = new Set(this.#present().map(nameOf));
    if (record.leaving.some((name) => !there.has(name))) return true;
    return (
      sending !== undefined && record.keys.length > 0 && !record.keys.includes(reqidOf(sending))
    );
  }

  /** The nonce is on disk before any state is made with it. */
  async #renew(port: number): Promise<void> {
    const nonce = Buffer.from(this.#components.random.bytes(NONCE_BYTES)).toString('base64');
    const nothing = { leaving: [], spent: [], keys: [] };
    await this.#save({ bootId: this.#bootId, nonce, ...nothing, port });
    await this.#components.kernel.applyIpsec(removals(this.#present()));
  }

  async #save(record: EspRecord): Promise<void> {
    if (isDeepStrictEqual(record, this.#record)) return;
    await this.#components.file.save(record);
    this.#record = record;
  }

  get #obstacle(): string {
    return this.#obstacles[this.#self?.isIpv6 ? 'ipv6' : 'ipv4'];
  }

  async #tryKernel(destination: string): Promise<void> {
    const { kernel, random } = this.#components;
    const state = { destination, spi: 0x7357, reqid: 0 };
    await kernel.applyIpsec([
      { op: 'del-state', ...state },
      { op: 'add-state', ...state, key: Buffer.from(random.bytes(KEY_BYTES)) },
      { op: 'del-state', ...state },
    ]);
  }

  #present(): EspState[] {
    return this.#components.kernel.espStates().filter(isOurs);
  }

  get #bootId(): string {
    return this.#components.kernel.sysctl(HOST, BOOT_ID) ?? '';
  }
}

/** Removes all states, policies and rules of ours; `port` is that of the policies. */
export async function clearIpsec(kernel: EspKernel, port: number): Promise<void> {
  await kernel.removeNftTable(HOST, `inet ${TABLE}`);
  const families = [{}, { isIpv6: true }];
  await kernel.applyIpsec([
    ...families.flatMap((family): IpsecOp[] => [
      { op: 'del-policy', direction: 'in', port, ...family },
      { op: 'del-policy', direction: 'out', port, ...family },
    ]),
    ...removals(kernel.espStates().filter(isOurs)),
  ]);
}
