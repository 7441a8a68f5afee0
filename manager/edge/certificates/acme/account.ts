import { Mutex } from '../../../../common/async/semaphore.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { AcmeAccount } from '../../../../proto/gen/swarm/routes.ts';
import { HOUR_MS } from '../../../model/routes/certificates/schedule.ts';
import { patchRouteConfig, routeConfigOf } from '../../../model/routes/config.ts';
import type { WriteTx } from '../../../store/types.ts';
import type { AcmeComponents } from '../ports.ts';
import type { AcmeClient, Signer } from './client.ts';
import { externalAccountBinding, thumbprintOf } from './jws.ts';
import { AcmeError, factsOf, objectOf } from './problem.ts';

/** The hosts that wait for one registration share its failure. */
const ERROR_TTL_MS = 5_000;
const EAB_FLAGS = 'swarmctl route config --acme-eab-key-id ID --acme-eab-hmac-key-file FILE';

/** Reconciles the stored account with the settings of one client. */
export class Registrar {
  readonly #components: AcmeComponents;
  readonly #client: AcmeClient;
  readonly #lock = new Mutex();
  #failure: { readonly error: AcmeError; readonly until: number } | undefined;
  #contactRetryAt = 0;

  constructor(components: AcmeComponents, client: AcmeClient) {
    this.#components = components;
    this.#client = client;
  }

  /** Registers the account if there is none, or if its URL is `lostUrl`. */
  async signer(signal: AbortSignal, lostUrl?: string): Promise<Signer> {
    const { clock } = this.#components;
    return this.#lock.run(async () => {
      signal.throwIfAborted();
      const stored = this.#registered();
      if (stored && stored.url !== lostUrl) return this.#signerOf(stored);
      if (this.#failure && this.#failure.until > clock.monotonic()) throw this.#failure.error;
      await this.#client.directory(signal);
      try {
        return this.#signerOf(await this.#register(signal));
      } catch (cause) {
        if (!(cause instanceof AcmeError)) throw cause;
        const error = this.#registrationError(cause);
        this.#failure = { error, until: clock.monotonic() + ERROR_TTL_MS };
        throw error;
      }
    });
  }

  /** Only logs a failure, because a refused address must not stop renewals. */
  async updateContact(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#components;
    const { email } = this.#client.spec;
    const account = this.#registered();
    if (!account || account.email === email || this.#contactRetryAt > clock.now()) return;
    this.#contactRetryAt = clock.now() + HOUR_MS;
    try {
      await this.#client.post(
        this.#signerOf(account),
        account.url,
        { contact: contactOf(email) },
        signal,
      );
      await this.#patch({ email }, signal);
    } catch (error) {
      signal.throwIfAborted();
      this.#contactRetryAt += factsOf(error).retryAfterMs ?? 0;
      logger.warn({ err: errorMessage(error) }, 'failed to update the contact of the ACME account');
    }
  }

  #registered(): AcmeAccount | undefined {
    const { account } = this.#components.store.view(routeConfigOf);
    const isAtDirectory = account?.url && account.directory === this.#client.spec.directory;
    return isAtDirectory && !this.#isBoundElsewhere(account) ? account : undefined;
  }

  /** An account's binding cannot change, so other EAB credentials need another key. */
  #isBoundElsewhere(account: AcmeAccount): boolean {
    const { directory, eabKeyId } = this.#client.spec;
    return (
      account.url !== '' &&
      account.directory === directory &&
      ![account.eabKeyId, ''].includes(eabKeyId)
    );
  }

  /** The key is stored first and kept across directories, so that a retry finds the same account. */
  async #register(signal: AbortSignal): Promise<AcmeAccount> {
    const { account } = this.#components.store.view(routeConfigOf);
    if (account?.keyPem && !this.#isBoundElsewhere(account)) {
      try {
        return await this.#newAccount(account, signal);
      } catch (error) {
        if (!isAccountLost(error)) throw error;
      }
    }
    const { pki } = this.#components;
    const keyPem = await pki.createAccountKey();
    const thumbprint = thumbprintOf(pki.readAccountKey(keyPem));
    return this.#newAccount(await this.#patch({ keyPem, thumbprint, url: '' }, signal), signal);
  }

  async #newAccount(account: AcmeAccount, signal: AbortSignal): Promise<AcmeAccount> {
    const client = this.#client;
    const { email, eabKeyId } = client.spec;
    const { newAccount, meta } = await client.directory(signal);
    if (objectOf(meta).externalAccountRequired === true && !eabKeyId)
      throw new AcmeError(`the CA requires external account binding: ${EAB_FLAGS}`);
    const signer = this.#signerOf({ ...account, url: '' });
    const payload = {
      termsOfServiceAgreed: true,
      ...(email && { contact: contactOf(email) }),
      ...(eabKeyId && {
        externalAccountBinding: externalAccountBinding(
          client.spec,
          signer.key,
          client.checkUrl(newAccount),
        ),
      }),
    };
    const { status, headers } = await client.post(signer, newAccount, payload, signal);
    // The CA ignores the contact if the account exists already.
    return this.#patch(
      { url: client.checkUrl(headers['location']), email: status === 201 ? email : '', eabKeyId },
      signal,
    );
  }

  #registrationError({
    message,
    facts: { type = '', isRejection, retryAfterMs },
  }: AcmeError): AcmeError {
    const eabRemedy =
      isRejection && this.#client.spec.eabKeyId ? `; check the credentials: ${EAB_FLAGS}` : '';
    const remedy = /Contact|Email/.test(type)
      ? '; correct it: swarmctl route config --acme-email ADDRESS'
      : eabRemedy;
    return new AcmeError(`cannot register the ACME account: ${message}${remedy}`, { retryAfterMs });
  }

  #patch(fields: Partial<AcmeAccount>, signal: AbortSignal): Promise<AcmeAccount> {
    signal.throwIfAborted();
    return this.#components.store.update((tx) =>
      patchAccount(tx, this.#client.spec.directory, fields),
    );
  }

  #signerOf({ keyPem, url }: AcmeAccount): Signer {
    return { key: this.#components.pki.readAccountKey(keyPem), url };
  }
}

/** Of an account at another directory, only the key is kept. */
export function patchAccount(
  tx: WriteTx,
  directory: string,
  fields: Partial<AcmeAccount>,
): AcmeAccount {
  const stored = routeConfigOf(tx).account;
  const kept =
    stored?.directory === directory
      ? stored
      : { keyPem: stored?.keyPem, thumbprint: stored?.thumbprint };
  const account = AcmeAccount.fromPartial({ ...kept, ...fields, directory });
  patchRouteConfig(tx, { account });
  return account;
}

/** The CA has forgotten or deactivated the account. Only the text tells the latter from other refusals. */
export function isAccountLost(error: unknown): boolean {
  const { type } = factsOf(error);
  return (
    type === 'accountDoesNotExist' ||
    (type === 'unauthorized' &&
      /account.*(deactivated|revoked|not active)/i.test(errorMessage(error)))
  );
}

function contactOf(email: string): string[] {
  return email ? [`mailto:${email}`] : [];
}
