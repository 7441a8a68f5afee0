import { X509Certificate } from 'node:crypto';
import { hostname, networkInterfaces } from 'node:os';
import type { Clock, Timer } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { TriggerLoop } from '../../common/async/trigger-loop.ts';
import { errorMessage } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import { isDnsName } from '../../common/net/certificate-names.ts';
import { createCertificateRequest, type ManagerApi, trustBundleOf } from '../../manager/index.ts';
import type { SwarmNodeApi } from '../api/index.ts';
import { clusterOf } from '../api/lookup.ts';
import { checkWallClock } from '../machine/wall-clock-check.ts';

const RETRY_MS = 5_000;
/** Keeps the certificate small on a host with many bridges. */
const INTERFACE_ADDRESSES_MAX = 64;

/** PEM. */
export interface ServerTls {
  readonly cert: string;
  readonly key: string;
}

export interface ServerCertificateComponents {
  readonly node: SwarmNodeApi;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface ServerCertificateInit {
  /** SANs besides the host's own names and addresses. Read again when the cluster object changes. */
  readonly names: readonly string[];
  /** Gets undefined when the node stops being a manager. Calls do not overlap; a failed one is retried. */
  readonly onChange: (tls: ServerTls | undefined) => Promise<void>;
}

interface Issued {
  readonly tls: ServerTls;
  /** The roots and SANs for which it was issued. */
  readonly basis: string;
  readonly issuedAt: number;
  readonly renewAt: number;
}

/**
 * Keeps a server certificate from the swarm's CA while this node is a manager. The key stays in memory,
 * so autolock has nothing more to protect.
 */
export class ServerCertificate implements Startable {
  readonly #components: ServerCertificateComponents;
  readonly #init: ServerCertificateInit;
  readonly #loop: TriggerLoop;
  #manager: ManagerApi | undefined;
  #issued: Issued | undefined;
  #applied: ServerTls | undefined;
  #problem: string | undefined;
  #renewalCheck: Timer | undefined;
  #offState: (() => void) | undefined;
  #unsubscribe: (() => void) | undefined;

  constructor(components: ServerCertificateComponents, init: ServerCertificateInit) {
    this.#components = components;
    this.#init = init;
    this.#loop = new TriggerLoop(components, {
      act: () => this.#reconcile(),
      retryMs: RETRY_MS,
      onFailure: (error) => this.#report(errorMessage(error)),
    });
  }

  /** Why the last attempt to issue or apply a certificate failed. */
  get problem(): string | undefined {
    return this.#problem;
  }

  async start(): Promise<void> {
    this.#offState = this.#components.node.onState(() => this.#loop.fire());
    const { clock } = this.#components;
    this.#renewalCheck = checkWallClock(clock, () => {
      if (this.#issued && isDue(this.#issued, clock.now())) this.#loop.fire();
    });
    await this.#loop.start();
  }

  async stop(): Promise<void> {
    this.#offState?.();
    this.#renewalCheck?.cancel();
    await this.#loop.stop();
    this.#unsubscribe?.();
  }

  async #reconcile(): Promise<void> {
    const { manager } = this.#components.node;
    this.#follow(manager);
    this.#issued = manager && (await this.#current(manager));
    const tls = this.#issued?.tls;
    if (tls !== this.#applied) await this.#init.onChange(tls);
    this.#applied = tls;
    this.#problem = undefined;
  }

  #follow(manager: ManagerApi | undefined): void {
    if (manager === this.#manager) return;
    this.#manager = manager;
    this.#unsubscribe?.();
    this.#unsubscribe = manager?.subscribe(({ changes, restored }) => {
      if (restored || changes.some(({ kind }) => kind === 'cluster')) this.#loop.fire();
    });
  }

  async #current(manager: ManagerApi): Promise<Issued> {
    const { node, clock } = this.#components;
    const hosts = hostsOf([...this.#init.names, node.state().nodeAddr]);
    const basis = [trustBundleOf(manager.readLocal(clusterOf).rootCa), ...hosts].join();
    const now = clock.now();
    if (this.#issued?.basis === basis && !isDue(this.#issued, now)) return this.#issued;
    const { csrPem, privateKeyPem: key } = await createCertificateRequest();
    const cert = await manager.signAccessCertificate(csrPem, { kind: 'server', hosts });
    const remainingMs = Date.parse(new X509Certificate(cert).validTo) - now;
    return {
      tls: { cert, key },
      basis,
      issuedAt: now,
      renewAt: now + Math.max(remainingMs / 2, RETRY_MS),
    };
  }

  #report(problem: string): void {
    if (problem !== this.#problem) {
      this.#components.logger.error({ err: problem }, 'cannot set up the TLS listener; retrying');
    }
    this.#problem = problem;
  }
}

/** Also after the clock was set back, when the certificate may not be valid yet. */
function isDue({ issuedAt, renewAt }: Issued, now: number): boolean {
  return now < issuedAt || now >= renewAt;
}

function hostsOf(names: readonly string[]): string[] {
  const addresses = Object.values(networkInterfaces())
    .flatMap((list) => list ?? [])
    .filter(({ scopeid }) => !scopeid)
    .map(({ address }) => address)
    .slice(0, INTERFACE_ADDRESSES_MAX);
  const own = [hostname(), 'localhost'].filter(isDnsName);
  return [...new Set([...names, ...own, ...addresses])].filter(Boolean);
}
