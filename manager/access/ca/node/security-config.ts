import { type ChannelCredentials, Client, type ServerCredentials } from '@grpc/grpc-js';
import type { Timer } from '../../../../common/async/clock.ts';
import { Listeners } from '../../../../common/async/listeners.ts';
import { Mutex } from '../../../../common/async/semaphore.ts';
import type { Startable } from '../../../../common/async/startable.ts';
import { errorMessage, isSwarmError } from '../../../../common/base/errors.ts';
import { newId } from '../../../../common/base/ids.ts';
import { shuffled } from '../../../../common/base/random.ts';
import { GRPC_OPTIONS } from '../../../../common/system/grpc/options.ts';
import { type CheckJoinResponse, NodeCAService } from '../../../../proto/gen/swarm/ca.ts';
import type { CAConfig } from '../../../../proto/gen/swarm/specs.ts';
import { NodeRole } from '../../../../proto/gen/swarm/types.ts';
import { callAndClose } from '../../../rpc/unary.ts';
import { decryptKey, encryptKey, isEncryptedKey } from '../keys/private-key.ts';
import { isValidAt, type Validity, validityOf } from '../pki/clock-skew.ts';
import { httpsPost } from '../pki/https-post.ts';
import { identityOfCertificate } from '../pki/identity.ts';
import { type Issuer, issuerOfChain } from '../pki/issuer.ts';
import { RootCa } from '../pki/root-ca.ts';
import { type NodeFiles, readNodeFiles, writeNodeFiles } from '../pki/state-files.ts';
import type { CertificateIdentity, SecurityConfigApi } from '../pki/types.ts';
import {
  CredentialSource,
  createClientCredentials,
  createServerCredentials,
} from './credentials.ts';
import { type EnrollmentRequest, enroll } from './enrollment.ts';
import { firstCertificate } from './first-certificate.ts';
import { type LocalSigner, nextCertificate } from './next-certificate.ts';
import { checkDelay, renewalTime, retryDelay, SKEW_HOLD_MS, urgentRetryDelay } from './renewal.ts';
import { tryEach } from './try-each.ts';
import { type JoinComponents, withdraw } from './withdrawal.ts';

const CHECK_JOIN_TIMEOUT_MS = 3_000;

export interface SecurityConfigComponents extends JoinComponents {
  /** The managers known now, `host:port`: whom to ask for a renewal. */
  readonly remotes: () => readonly string[];
}

export interface SecurityConfigInit {
  readonly stateDir: string;
  /** Of the TLS key on disk, while managers are locked. */
  readonly passphrase?: string | undefined;
}

export interface BootstrapInit extends SecurityConfigInit {
  readonly caConfig?: CAConfig | undefined;
}

/** What is on disk: the TLS key encrypted if there is a passphrase. */
interface Content {
  readonly files: NodeFiles;
  readonly passphrase: string | undefined;
}

export interface JoinInit extends SecurityConfigInit, EnrollmentRequest {}

/**
 * The identity of this node: made by `bootstrap` (the first manager of a new cluster), by `join`, or
 * found on disk by `load`. Between `start` and `stop` it renews its certificate by itself.
 */
export class SecurityConfig implements SecurityConfigApi, Startable {
  readonly #components: SecurityConfigComponents;
  readonly #stateDir: string;
  readonly #source: CredentialSource;
  readonly #listeners = new Listeners();
  readonly #clientCredentials = new Map<string, ChannelCredentials>();
  #files: NodeFiles;
  #identity: CertificateIdentity;
  #validity: Validity;
  #rootCa: RootCa;
  #running = false;
  #timer: Timer | undefined;
  #failures = 0;
  /** Somebody asked for a renewal, which has not succeeded since. */
  #isRequested = false;
  #renewalError: unknown;
  /** Monotonic time before which `renewIfInvalid` does nothing. */
  #holdUntil = -Infinity;
  #localSigner: () => LocalSigner | undefined = () => undefined;
  #renewal: Promise<void> | undefined;
  #passphrase: string | undefined;
  readonly #writing = new Mutex();
  readonly #abort = new AbortController();

  private constructor(
    components: SecurityConfigComponents,
    init: SecurityConfigInit & { files: NodeFiles; rootCa?: RootCa },
  ) {
    this.#components = components;
    this.#stateDir = init.stateDir;
    this.#files = init.files;
    this.#validity = validityOf(init.files.certificatePem);
    this.#identity = identityOfCertificate(init.files.certificatePem);
    this.#rootCa = init.rootCa ?? new RootCa(init.files.rootCaPem);
    this.#source = new CredentialSource(init.files);
    this.#passphrase = init.passphrase;
  }

  /** The identity kept in `stateDir`; undefined when this machine is in no swarm. */
  static async load(
    components: SecurityConfigComponents,
    init: SecurityConfigInit,
  ): Promise<SecurityConfig | undefined> {
    const stored = await readNodeFiles(init.stateDir);
    if (!stored) return undefined;
    const files = { ...stored, keyPem: decryptKey(stored.keyPem, init.passphrase) };
    const passphrase = isEncryptedKey(stored.keyPem) ? init.passphrase : undefined;
    return new SecurityConfig(components, { stateDir: init.stateDir, files, passphrase });
  }

  /** Who the certificate in `stateDir` is of. Needs no key. */
  static async peek(stateDir: string): Promise<CertificateIdentity | undefined> {
    const files = await readNodeFiles(stateDir);
    return files && identityOfCertificate(files.certificatePem);
  }

  /** A new cluster, with this node as its first manager. See `firstCertificate` for its root. */
  static async bootstrap(
    components: SecurityConfigComponents,
    init: BootstrapInit,
  ): Promise<SecurityConfig> {
    const { clock, random } = components;
    const identity = { nodeId: newId(random), role: NodeRole.MANAGER, clusterId: newId(random) };
    const { rootCa, files } = await firstCertificate(
      { clock, post: httpsPost },
      identity,
      init.caConfig,
    );
    await writeNodeFiles(init.stateDir, files);
    return new SecurityConfig(components, { ...init, files, rootCa });
  }

  /** Joins an existing cluster; see `enrol` for its errors. */
  static async join(components: SecurityConfigComponents, init: JoinInit): Promise<SecurityConfig> {
    const files = await enroll(components, init);
    try {
      await writeNodeFiles(init.stateDir, files);
    } catch (error) {
      await withdraw(components, { files, remotes: init.remotes });
      throw error;
    }
    return new SecurityConfig(components, { ...init, files });
  }

  get identity(): CertificateIdentity {
    return this.#identity;
  }

  /** With the signing key only in the process that bootstrapped the cluster. */
  get rootCa(): RootCa {
    return this.#rootCa;
  }

  get rootCaPem(): string {
    return this.#files.rootCaPem;
  }

  get certificatePem(): string {
    return this.#files.certificatePem;
  }

  /** Who signed the certificate; undefined when that is not to be seen from the roots. */
  get issuer(): Issuer | undefined {
    return issuerOfChain(this.#files.certificatePem, this.#files.rootCaPem);
  }

  get notBefore(): number {
    return this.#validity.notBefore;
  }

  get notAfter(): number {
    return this.#validity.notAfter;
  }

  get rootValidity(): Validity {
    return this.#rootCa.validity;
  }

  /** Why the last scheduled renewal failed; undefined after a success. */
  get renewalError(): unknown {
    return this.#renewalError;
  }

  serverCredentials(): ServerCredentials {
    return createServerCredentials(this.#source);
  }

  clientCredentials(role: NodeRole, nodeId = ''): ChannelCredentials {
    // One object per server and certificate: grpc-js shares connections between equal credentials,
    // and must not share one that was made with a certificate of another role.
    const key = `${role}/${nodeId}`;
    let credentials = this.#clientCredentials.get(key);
    if (!credentials) {
      const { clusterId } = this.#identity;
      credentials = createClientCredentials(this.#source, { role, clusterId, nodeId });
      this.#clientCredentials.set(key, credentials);
    }
    return credentials;
  }

  /** True when the TLS key on disk needs a passphrase. */
  get isKeyEncrypted(): boolean {
    return this.#passphrase !== undefined;
  }

  /**
   * Has the TLS key on disk need `passphrase` from now on or, without one, none. The key of a worker
   * is never encrypted, since nobody could unlock it.
   */
  async encryptKey(passphrase: string | undefined): Promise<void> {
    await this.#write((files) => ({ files, passphrase }));
  }

  /** What the files of a copy of this node are to hold; the key encrypted if `passphrase` is given. */
  copy(passphrase: string | undefined): NodeFiles {
    const { keyPem, ...files } = this.#files;
    return { ...files, keyPem: passphrase === undefined ? keyPem : encryptKey(keyPem, passphrase) };
  }

  /** The managers to ask, as far as they are known. */
  remotes(): readonly string[] {
    return this.#components.remotes();
  }

  onChange(listener: () => void): () => void {
    return this.#listeners.add(listener);
  }

  async start(): Promise<void> {
    this.#running = true;
    this.#renewAt(renewalTime(this.#validity, this.#components.random));
  }

  async stop(): Promise<void> {
    this.#running = false;
    this.#timer?.cancel();
    this.#abort.abort(new Error('the security configuration was stopped'));
    await this.#renewal?.catch(() => {});
  }

  /** Calls while one is under way share it. */
  renew(): Promise<void> {
    this.#renewal ??= this.#renewOnce().finally(() => {
      this.#renewal = undefined;
    });
    return this.#renewal;
  }

  /** Has the certificate renewed now, and if that fails again and again later. */
  requestRenewal(): void {
    if (!this.#running || this.#isRequested) return;
    this.#isRequested = true;
    this.#renewOnSchedule();
  }

  /** Call periodically, and when a connection fails: timers miss an expiry during a suspend or a clock step. */
  renewIfInvalid(): void {
    const isHeld = this.#components.clock.monotonic() < this.#holdUntil;
    if (!isHeld && !this.#isValid()) this.requestRenewal();
  }

  /** Sets the fallback for an invalid certificate that no leader renews. */
  signLocallyWith(signer: () => LocalSigner | undefined): void {
    this.#localSigner = signer;
  }

  /**
   * Has the managers forget this node, and its certificate be void: to be called where joining failed
   * after `join`. Takes 5 s at most, and where no manager can be told it is only logged.
   */
  async withdraw(): Promise<void> {
    await withdraw(this.#components, { files: this.#files, remotes: this.remotes() });
  }

  /** Asks the first of `remotes` that answers. Undefined if none does, or if its release is before 0.4.0. */
  async checkJoin(
    remotes: readonly string[],
    token: string,
  ): Promise<CheckJoinResponse | undefined> {
    const options = { clock: this.#components.clock, timeoutMs: CHECK_JOIN_TIMEOUT_MS };
    return tryEach(remotes, (remote) => {
      const client = new Client(remote, this.clientCredentials(NodeRole.MANAGER), GRPC_OPTIONS);
      return callAndClose(client, NodeCAService.checkJoin, { token }, options);
    }).catch(() => undefined);
  }

  /** Trusts `pem`, which came over a connection verified by the roots so far. */
  async trustRoots(pem: string): Promise<void> {
    if (pem === this.#files.rootCaPem) return;
    // Throws on what is no certificate, before anything is written.
    new RootCa(pem);
    await this.#install((files) => ({ ...files, rootCaPem: pem }));
  }

  async #renewOnce(): Promise<void> {
    const { clock, random, remotes, logger } = this.#components;
    const sources = {
      clock,
      signal: this.#abort.signal,
      remotes: shuffled(random, remotes()),
      credentials: () => this.clientCredentials(NodeRole.MANAGER),
      localSigner: this.#localSigner,
    };
    const { files, isProvisional } = await nextCertificate(sources, this.#files);
    await this.#install(() => files);
    const details = { notAfter: new Date(this.notAfter), isProvisional };
    logger.info(details, 'renewed the certificate of this node');
    this.#failures = 0;
    this.#renewalError = undefined;
    this.#isRequested = false;
    // If the local clock rejects a fresh certificate, renewing at once will not help.
    if (!this.#isValid()) this.#holdUntil = clock.monotonic() + SKEW_HOLD_MS;
    // The blacklist takes a removed node's expiry from the store, so the leader must issue one too.
    if (isProvisional) return this.#schedule(retryDelay(1, random));
    // Not at once: by a clock that is far ahead, each new certificate is due already.
    const due = renewalTime(this.#validity, random);
    this.#schedule(checkDelay(this.#validity, clock.now()), () => this.#renewAt(due));
  }

  async #install(next: (files: NodeFiles) => NodeFiles): Promise<void> {
    await this.#write((files, passphrase) => ({ files: next(files), passphrase }));
    this.#clientCredentials.clear();
    this.#source.update(this.#files);
    this.#listeners.emit();
  }

  /** One after the other: `next` is asked when its turn comes, and told what the last one left. */
  #write(next: (files: NodeFiles, passphrase: string | undefined) => Content): Promise<void> {
    return this.#writing.run(async () => {
      const { files, passphrase: wanted } = next(this.#files, this.#passphrase);
      const identity = identityOfCertificate(files.certificatePem);
      const passphrase = identity.role === NodeRole.MANAGER ? wanted : undefined;
      const { keyPem } = files;
      const stored = passphrase === undefined ? keyPem : encryptKey(keyPem, passphrase);
      await writeNodeFiles(this.#stateDir, { ...files, keyPem: stored });
      this.#passphrase = passphrase;
      this.#identity = identity;
      if (files.rootCaPem !== this.#files.rootCaPem) this.#rootCa = new RootCa(files.rootCaPem);
      this.#files = files;
      this.#validity = validityOf(files.certificatePem);
    });
  }

  /** `due` is by the wall clock, which timers do not follow when it is set, or the machine sleeps. */
  #renewAt(due: number): void {
    const now = this.#components.clock.now();
    const checkMs = checkDelay(this.#validity, now);
    if (due - now > checkMs) this.#schedule(checkMs, () => this.#renewAt(due));
    else this.#schedule(Math.max(0, due - now));
  }

  #schedule(delayMs: number, act = () => this.#renewOnSchedule()): void {
    if (!this.#running) return;
    this.#timer?.cancel();
    this.#timer = this.#components.clock.setTimer(delayMs, act);
  }

  #renewOnSchedule(): void {
    this.renew().catch((error) => {
      if (this.#abort.signal.aborted) return;
      this.#failures++;
      this.#renewalError = error;
      const isUrgent = !this.#isValid() && !isSwarmError(error, 'SWM_PERMISSION_DENIED');
      const delay = isUrgent ? urgentRetryDelay : retryDelay;
      const delayMs = delay(this.#failures, this.#components.random);
      const details = { err: errorMessage(error), retryMs: Math.round(delayMs) };
      this.#components.logger.warn(details, 'failed to renew the certificate of this node');
      this.#schedule(delayMs);
    });
  }

  #isValid(): boolean {
    return isValidAt(this.#validity, this.#components.clock.now());
  }
}

/** What a manager asks of the identity of its node: `SecurityConfig` in the daemon. */
export interface ManagerSecurity
  extends SecurityConfigApi,
    Pick<SecurityConfig, 'isKeyEncrypted' | 'encryptKey' | 'copy' | 'remotes'> {
  readonly rootCa: Pick<RootCa, 'digest' | 'certificatePem' | 'keyPem'>;
}
