import { isDeepStrictEqual } from 'node:util';
import type { Startable } from '../../common/async/startable.ts';
import { TriggerLoop } from '../../common/async/trigger-loop.ts';
import { allOf } from '../../common/async/undo.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { modeInEffect, sendsEncrypted } from '../../common/cluster/data-path.ts';
import { outerPort } from '../../common/cluster/data-path-ports.ts';
import { DATA_PATH_LIMITS } from '../../common/limits/data-path.ts';
import type { Logger } from '../../common/log/logger.ts';
import {
  type DataPath,
  type DataPathMode,
  DataPathObstacle,
  type DataPathReport,
  EncryptionStage,
} from '../../proto/gen/swarm/data_path.ts';
import type { AttachmentsFile } from '../overlay/attachments-file.ts';
import {
  checkHandshakes,
  checkPort,
  checkSources,
  type Obstacle,
  type ReadinessComponents,
} from './readiness.ts';

const RETRY_MS = 2_000;
/** A switch that waits for a person is checked less often. */
const [QUICK_ROUNDS, SLOW_MS] = [30, 20_000] as const;

interface Components extends ReadinessComponents {
  readonly logger: Logger;
  readonly file: Pick<AttachmentsFile, 'save'>;
  /** Gives the containers' interfaces and routes the MTU of the overlays' stage. */
  readonly followSandboxes: () => Promise<void>;
}

/** Applies the data path mode that the managers set, and checks whether this node is ready for the next. */
export class DataPathFollower implements Startable {
  readonly #components: Components;
  readonly #loop: TriggerLoop;
  #told: DataPath | undefined;
  #isTold = false;
  /** Undefined after a start that may have interrupted a switch. */
  #appliedStage: EncryptionStage | undefined = EncryptionStage.OFF;
  #report: DataPathReport | undefined;
  #rounds = 0;

  constructor(components: Components) {
    this.#components = components;
    this.#loop = new TriggerLoop(components, {
      act: () => this.#follow(),
      retryMs: RETRY_MS,
      onFailure: (error) => this.#fail(errorMessage(error)),
    });
  }

  /** This node's progress, while the leader awaits it. */
  get report(): DataPathReport | undefined {
    const isAwaited = this.#told?.isSwitching && this.#report?.serial === this.#told.serial;
    return isAwaited ? this.#report : undefined;
  }

  /** Takes the mode of the previous run. Call it before overlays are adopted. */
  recall(mode: DataPathMode | undefined): void {
    if (!mode) return;
    this.#appliedStage = undefined;
    this.#take({ mode, serial: 0, isSwitching: false });
  }

  start(): Promise<void> {
    return this.#loop.start();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  /** New overlays have the mode at once, and the others soon. */
  set(dataPath: DataPath | undefined): void {
    if (this.#isTold && isDeepStrictEqual(dataPath, this.#told)) return;
    this.#isTold = true;
    this.#take(dataPath);
    // With the next write of the attachments at the latest, so that they are never stored without it.
    this.#components.file.save({ mode: dataPath?.mode }).catch(() => {});
    this.#loop.fire();
  }

  leave(): Promise<void> {
    this.#isTold = false;
    this.#appliedStage = EncryptionStage.OFF;
    this.#report = undefined;
    const left = this.#components.filter.leave();
    this.#take(undefined);
    return left;
  }

  #take(dataPath: DataPath | undefined): void {
    const { filter, overlays } = this.#components;
    const mode = modeInEffect(dataPath);
    this.#told = dataPath;
    this.#rounds = 0;
    overlays.encryptionStage = mode.encryption;
    filter.configure({ isEnforced: mode.isFiltered, probedPort: this.#nextPort });
  }

  /** The port to which the next mode moves this node's traffic, if it does. */
  get #nextPort(): number | undefined {
    const next = this.#told?.next;
    const willEncrypt = sendsEncrypted(next?.encryption);
    if (!next || willEncrypt === sendsEncrypted(modeInEffect(this.#told).encryption))
      return undefined;
    return outerPort(willEncrypt ? 'wireguard' : undefined, this.#components.overlays.dataPathPort);
  }

  async #follow(): Promise<void> {
    const { file, filter, followSandboxes, overlays } = this.#components;
    if (!this.#isTold) return;
    const told = this.#told;
    const { encryption } = modeInEffect(told);
    await file.save({ mode: told?.mode });
    await filter.protect();
    if (encryption !== this.#appliedStage) {
      this.#appliedStage = undefined;
      // In an order in which no container sends more than its bridge forwards.
      const steps = [followSandboxes, () => overlays.followStage()];
      await allOf(encryption === EncryptionStage.OFF ? steps.reverse() : steps);
      if (told === this.#told) this.#appliedStage = encryption;
    }
    if (!told?.isSwitching || told !== this.#told) return;
    const { obstacle = DataPathObstacle.NONE, peerIds = [] } = (await this.#check(told)) ?? {};
    const named = peerIds.slice(0, DATA_PATH_LIMITS.peers.max);
    this.#report = { serial: told.serial, obstacle, peerIds: named, error: '' };
    // Other nodes may still need this one's probes.
    if (obstacle !== DataPathObstacle.NONE || this.#nextPort !== undefined) {
      this.#loop.fireIn(++this.#rounds < QUICK_ROUNDS ? RETRY_MS : SLOW_MS);
    }
  }

  async #check(told: DataPath): Promise<Obstacle | undefined> {
    const components = this.#components;
    const port = this.#nextPort;
    if (port !== undefined) {
      const isReady = this.report?.obstacle === DataPathObstacle.NONE;
      const blocked = await checkPort(components, port);
      if (blocked || isReady || !sendsEncrypted(told.next?.encryption)) return blocked;
      return checkHandshakes(components);
    }
    if (!told.next?.isFiltered || modeInEffect(told).isFiltered) return undefined;
    return checkSources(components);
  }

  #fail(error: string): void {
    if (error !== this.#report?.error) {
      this.#components.logger.error({ error }, 'cannot apply the data path settings');
    }
    const serial = this.#told?.serial ?? 0;
    this.#report = { serial, obstacle: DataPathObstacle.FAILED, peerIds: [], error };
  }
}
