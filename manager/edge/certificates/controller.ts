import { unlessAborted } from '../../../common/async/abort.ts';
import { Mutex } from '../../../common/async/semaphore.ts';
import { levelOf } from '../../../common/cluster/feature-level.ts';
import { ROUTE_LIFETIMES_FEATURE_LEVEL, wildcardOf } from '../../../common/edge/routes/route.ts';
import type { Node } from '../../../proto/gen/swarm/objects.ts';
import type { IssuedCertificate } from '../../../proto/gen/swarm/routes.ts';
import { type Attempt, type Controller, type Key, keysFor } from '../../controller/controller.ts';
import { raiseRequiredLevel } from '../../model/nodes/cluster-level.ts';
import {
  acmeBlocker,
  certificateSourceOf,
  HOUR_MS,
  INTERNAL_SOURCE,
  nextAttemptTime,
  settingsDigest,
  timeOf,
} from '../../model/routes/certificates/schedule.ts';
import { sourceOfSecret } from '../../model/routes/certificates/secret-certificate.ts';
import { changedHosts, routedHosts } from '../../model/routes/hosts.ts';
import { mayLead } from '../../store/index-keys.ts';
import type { ReadTx, StoreChange, WriteTx } from '../../store/types.ts';
import type { AcmeIssuer } from './acme/issuer.ts';
import { recordChange, redirectCertificate, withdrawalTime } from './host-record.ts';
import { issueInternal } from './internal-ca.ts';
import { isChangingSource } from './planned-source.ts';
import type { AcmeNetwork, IssuerComponents, Pki } from './ports.ts';
import { patchCertificate } from './records.ts';
import { x509Pki } from './x509-pki.ts';

/** A rollout that fails may end without a change to the host. */
const ROLLOUT_POLL_MS = 10_000;

export interface CertificatePorts {
  /** Without it, this manager obtains no ACME certificates. */
  readonly acmeNetwork?: AcmeNetwork | undefined;
  readonly pki?: Pki | undefined;
  readonly loadBarrier?: { untilLoaded(): Promise<unknown> } | undefined;
  /** Replaces the dynamic import, which does not run on virtual time. */
  readonly loadAcme?: (() => Promise<{ AcmeIssuer: typeof AcmeIssuer }>) | undefined;
}

/** Reconciles each host's record with its routes, and obtains the certificates of `tls=acme` and `tls=internal`. */
export class CertificateController implements Controller {
  readonly name = 'certificates';
  readonly #components: IssuerComponents & CertificatePorts;
  /** Encoding a certificate occupies the event loop for several milliseconds. */
  readonly #signatures = new Mutex();
  /** The inputs of each running attempt, by host. */
  readonly #running = new Map<string, string>();
  /** The hosts that wait for a CA or for the entry nodes. */
  readonly #waiting = new Set<string>();
  #acme: AcmeIssuer | undefined;

  constructor(components: Omit<IssuerComponents, 'pki'> & CertificatePorts) {
    this.#components = { ...components, pki: components.pki ?? x509Pki };
  }

  initialKeys(tx: ReadTx): Key[] {
    return keysFor('certificate', [...routedHosts(tx), ...tx.all('certificate')]);
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    if (change.kind === 'secret' && change.type !== 'remove') {
      const source = sourceOfSecret(change.object);
      const users = [...tx.all('certificate')].filter(({ issued }) => issued?.source === source);
      return keysFor('certificate', users);
    }
    const affectsAll = change.kind === 'routeConfig' || mayRaiseLevel(change);
    return keysFor('certificate', affectsAll ? routedHosts(tx) : changedHosts(change));
  }

  isSuperseded({ id }: Key): boolean {
    const { store, clock } = this.#components;
    if (this.#running.get(id) !== this.#inputsOf(id)) return true;
    // An order takes minutes at worst, and resumes after the record is written.
    return (
      this.#waiting.has(id) && store.view((tx) => recordChange(tx, id, clock.now())) !== undefined
    );
  }

  async reconcile({ id: host }: Key, attempt: Attempt): Promise<void> {
    const { store, clock } = this.#components;
    this.#running.set(host, this.#inputsOf(host));
    try {
      const source = store.view((tx) => certificateSourceOf(tx, host));
      if (!source) this.#acme?.forget(host);
      // Every write of the record enqueues the host again.
      if (store.view((tx) => recordChange(tx, host, clock.now()))) {
        const hosts = [...store.view((tx) => heirsOf(tx, host)), host];
        return await store.batch(hosts, (tx, name) => writeRecord(tx, name, clock.now()));
      }
      const leftMs = store.view((tx) => withdrawalTime(tx, host)) - clock.now();
      if (leftMs < Infinity) attempt.wakeIn(Math.min(leftMs, HOUR_MS));
      this.#waiting.add(host);
      const awaited = store.view((tx) => redirectCertificate(tx, host, clock.now()));
      if (awaited) await this.#startRedirects(host, awaited, attempt.signal);
      else if (source) await this.#maintain(host, source, attempt);
    } finally {
      this.#waiting.delete(host);
      this.#running.delete(host);
    }
  }

  /** A redirect must not overtake the certificate on its way to another entry node. */
  async #startRedirects(
    host: string,
    issued: IssuedCertificate,
    signal: AbortSignal,
  ): Promise<void> {
    const { store, clock, loadBarrier } = this.#components;
    if (loadBarrier) await unlessAborted(loadBarrier.untilLoaded(), signal);
    await store.update((tx) => writeRecord(tx, host, clock.now(), issued));
  }

  async #maintain(host: string, source: string, attempt: Attempt): Promise<void> {
    const { store, clock } = this.#components;
    const isInternal = source === INTERNAL_SOURCE;
    if (!isInternal && store.view((tx) => acmeBlocker(tx, host))) return;
    const waitMs =
      store.view((tx) => nextAttemptTime(tx, source, tx.get('certificate', host))) - clock.now();
    const issued = store.view((tx) => tx.get('certificate', host)?.issued);
    const isHarmless = isInternal && (issued?.source ?? source) === source;
    if (!isHarmless && waitMs <= 0 && store.view((tx) => isChangingSource(tx, host)))
      return attempt.wakeIn(ROLLOUT_POLL_MS);
    // Timers are monotonic, and miss a suspend or a step of the wall clock.
    attempt.wakeIn(Math.min(waitMs, HOUR_MS));
    if (isInternal) {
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

function writeRecord(tx: WriteTx, host: string, now: number, loaded?: IssuedCertificate): void {
  const fields = recordChange(tx, host, now, loaded);
  if (!fields) return;
  if (fields.owners?.length) raiseRequiredLevel(tx, ROUTE_LIFETIMES_FEATURE_LEVEL);
  patchCertificate(tx, host, fields);
}

/** The hosts that may replace a removed wildcard, and must read its record before it is released. */
function heirsOf(tx: ReadTx, host: string): string[] {
  if (!host.startsWith('*') || tx.find('service', { routeHost: host }).length > 0) return [];
  return [...routedHosts(tx)].filter((other) => wildcardOf(other) === host);
}

/** The last older manager may have been upgraded, demoted or removed. */
function mayRaiseLevel(change: StoreChange): boolean {
  if (change.kind !== 'node' || change.type === 'create') return false;
  const isOld = (node: Node): boolean =>
    mayLead(node) && (levelOf(node.description) ?? Infinity) < ROUTE_LIFETIMES_FEATURE_LEVEL;
  return change.type === 'remove'
    ? isOld(change.object)
    : isOld(change.old) && !isOld(change.object);
}
