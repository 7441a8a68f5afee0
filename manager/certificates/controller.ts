import { Mutex } from '../../common/async/semaphore.ts';
import type { HostCertificate } from '../../proto/gen/swarm/routes.ts';
import { type Attempt, type Controller, type Key, keysFor } from '../controller/controller.ts';
import {
  acmeBlocker,
  certificateSourceOf,
  HOUR_MS,
  INTERNAL_SOURCE,
  nextAttemptTime,
  settingsDigest,
  timeOf,
} from '../model/routes/certificate-schedule.ts';
import { changedHosts, routedHosts } from '../model/routes/hosts.ts';
import type { ReadTx, StoreChange } from '../store/types.ts';
import type { AcmeIssuer } from './acme/issuer.ts';
import { issueInternal } from './internal-ca.ts';
import { isLeavingAcme } from './planned-source.ts';
import type { AcmeNetwork, IssuerComponents, Pki } from './ports.ts';
import { patchCertificate } from './records.ts';
import { x509Pki } from './x509-pki.ts';

/** A rollout that fails may end without a change to the host. */
const ROLLOUT_POLL_MS = 10_000;

export interface CertificatePorts {
  /** Without it, this manager obtains no ACME certificates. */
  readonly acmeNetwork?: AcmeNetwork | undefined;
  readonly pki?: Pki | undefined;
  /** Replaces the dynamic import, which does not run on virtual time. */
  readonly loadAcme?: (() => Promise<{ AcmeIssuer: typeof AcmeIssuer }>) | undefined;
}

/** Obtains and renews the certificates of the hosts with `tls=acme` or `tls=internal`. */
export class CertificateController implements Controller {
  readonly name = 'certificates';
  readonly #components: IssuerComponents & CertificatePorts;
  /** Encoding a certificate occupies the event loop for several milliseconds. */
  readonly #signatures = new Mutex();
  /** The inputs of each running attempt, by host. */
  readonly #running = new Map<string, string>();
  #acme: AcmeIssuer | undefined;

  constructor(components: Omit<IssuerComponents, 'pki'> & CertificatePorts) {
    this.#components = { ...components, pki: components.pki ?? x509Pki };
  }

  initialKeys(tx: ReadTx): Key[] {
    return keysFor('certificate', [...routedHosts(tx), ...tx.all('certificate')]);
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    return keysFor(
      'certificate',
      change.kind === 'routeConfig' ? routedHosts(tx) : changedHosts(change),
    );
  }

  isSuperseded({ id }: Key): boolean {
    return this.#running.get(id) !== this.#inputsOf(id);
  }

  async reconcile({ id: host }: Key, attempt: Attempt): Promise<void> {
    const { store, clock } = this.#components;
    this.#running.set(host, this.#inputsOf(host));
    try {
      const source = store.view((tx) => certificateSourceOf(tx, host));
      const record = store.view((tx) => tx.get('certificate', host));
      const fields = record && retentionChange(record, source, clock.now());
      if (!source) this.#acme?.forget(host);
      // Every write of the record enqueues the host again.
      if (fields) await store.update((tx) => patchCertificate(tx, host, fields));
      else if (source) await this.#maintain(host, source, attempt);
    } finally {
      this.#running.delete(host);
    }
  }

  async #maintain(host: string, source: string, attempt: Attempt): Promise<void> {
    const { store, clock } = this.#components;
    const isInternal = source === INTERNAL_SOURCE;
    if (!isInternal && store.view((tx) => acmeBlocker(tx, host))) return;
    const waitMs =
      store.view((tx) => nextAttemptTime(tx, source, tx.get('certificate', host))) - clock.now();
    if (!isInternal && waitMs <= 0 && store.view((tx) => isLeavingAcme(tx, host)))
      return attempt.wakeIn(ROLLOUT_POLL_MS);
    // Timers are monotonic, and miss a suspend or a step of the wall clock.
    attempt.wakeIn(Math.min(waitMs, HOUR_MS));
    if (isInternal) {
      const issued = store.view((tx) => tx.get('certificate', host)?.issued);
      // A leader whose clock was ahead has issued a certificate that is not valid yet.
      if (waitMs <= 0 || timeOf(issued?.notBefore) > clock.now())
        await this.#signatures.run(() => issueInternal(this.#components, host, attempt.signal));
      return;
    }
    const acme = this.#acme ?? (await this.#loadAcme());
    await (waitMs <= 0 ? acme.obtain(host, attempt.signal) : acme.refresh(host, attempt));
  }

  async #loadAcme(): Promise<AcmeIssuer> {
    const { acmeNetwork, loadAcme = () => import('./acme/issuer.ts') } = this.#components;
    if (!acmeNetwork) throw new Error('this manager has no network access for ACME');
    const loaded = await loadAcme();
    this.#acme ??= new loaded.AcmeIssuer({ ...this.#components, acmeNetwork });
    return this.#acme;
  }

  #inputsOf(host: string): string {
    return this.#components.store.view(
      (tx) => `${certificateSourceOf(tx, host)} ${settingsDigest(tx)}`,
    );
  }
}

/** Marks a record as unused, or takes a retained certificate back into use. */
function retentionChange(
  { issued, previous, unusedSince }: HostCertificate,
  source: string | undefined,
  now: number,
): Partial<HostCertificate> | undefined {
  if (!source) return unusedSince ? undefined : { unusedSince: new Date(now) };
  if (unusedSince)
    return {
      unusedSince: undefined,
      ...(timeOf(issued?.notAfter) <= now && { issued: undefined }),
    };
  if (previous?.source !== source || timeOf(previous.notAfter) <= now) return undefined;
  return { issued: previous, previous: issued, renewalRequested: false };
}
