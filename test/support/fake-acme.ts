import { createHash } from 'node:crypto';
import { type Clock, sleep } from '../../common/async/clock.ts';
import { AcmeIssuer } from '../../manager/edge/certificates/acme/issuer.ts';
import type { CertificatePorts } from '../../manager/edge/certificates/controller.ts';
import type { AcmeRequest, AcmeResponse } from '../../manager/index.ts';
import { type FakeLeaf, fakePki, LIFETIME_MS } from './fake-pki.ts';

export const DIRECTORY = 'https://ca.invalid/directory';
const LATENCY_MS = 50;
const STEP_CA_WRITE_TIMEOUT_MS = 15_000;

interface Payload {
  contact?: string[];
  externalAccountBinding?: object;
  identifiers?: { value: string }[];
  replaces?: string;
  profile?: string;
  csr?: string;
  status?: string;
}

export interface FakeRequest {
  readonly time: number;
  /** The first segment of the path. */
  readonly step: string;
  readonly host: string | undefined;
  readonly payload: Payload;
}

interface Order extends Payload {
  readonly id: number;
  readonly host: string;
  readonly time: number;
  status: 'pending' | 'ready' | 'processing' | 'valid' | 'invalid';
  validation?: { readonly endsAt: number; readonly fails: boolean };
}

export function reply(
  body: unknown,
  headers: AcmeResponse['headers'] = {},
  status = 200,
): AcmeResponse {
  return { status, headers, body: JSON.stringify(body) };
}

export function problem(
  status: number,
  type: string,
  detail = '',
  retryAfter?: number,
): AcmeResponse {
  return reply(
    { type: `urn:ietf:params:acme:error:${type}`, detail },
    { 'retry-after': retryAfter?.toString() },
    status,
  );
}

/** A deterministic ACME server at any origin, and the entry nodes that the leader probes. */
export class FakeAcme {
  readonly requests: FakeRequest[] = [];
  readonly orders: Order[] = [];
  /** By key. */
  readonly accounts = new Map<string, Payload & { isDeactivated?: boolean }>();
  readonly wrongDns = new Set<string>();
  readonly silentAddresses = new Set<string>();
  /**
   * - `zerossl` suggests a day's wait for a pending authorization, keeps a failed one pending, and
   *   reuses it until it is deactivated.
   * - `boulder` reports a challenge as pending while it validates, and answers a repeated one with 409.
   * - `step-ca` validates inside the challenge request, drops a late response, and keeps a failed
   *   challenge pending.
   */
  dialect: 'rfc' | 'zerossl' | 'boulder' | 'step-ca' = 'rfc';
  validationMs = 0;
  meta: object = {};
  lifetimeMs = LIFETIME_MS;
  /** The ARI window of a serial. Without it, the directory offers no ARI. */
  window: ((serial: string) => readonly [start: number, end: number]) | undefined;
  intercept: (request: FakeRequest) => AcmeResponse | 'hang' | undefined = () => undefined;
  readonly #pki = fakePki();
  readonly #nonces = new Set<string>();
  #thumbprint = '';

  /** A request takes effect at once, even if the process that owns `clock` dies before the response. */
  portsFor(clock: Clock): CertificatePorts {
    return {
      pki: this.#pki,
      loadAcme: async () => ({ AcmeIssuer }),
      acmeNetwork: {
        send: async (request, signal) => {
          const response = this.#receive(request, clock.now());
          if (response === 'hang') return new Promise(() => {});
          const nonce = `nonce${this.requests.length}`;
          this.#nonces.add(nonce);
          const blocks = this.dialect === 'step-ca' && request.url.includes('/challenge/');
          const delayMs = LATENCY_MS + (blocks ? this.validationMs : 0);
          await sleep(clock, delayMs, signal);
          if (delayMs > STEP_CA_WRITE_TIMEOUT_MS) throw new Error('socket hang up');
          return { ...response, headers: { ...response.headers, 'replay-nonce': nonce } };
        },
        probe: async ({ address }) =>
          this.silentAddresses.has(address) ? 'Not Found' : `token.${this.#thumbprint}`,
      },
    };
  }

  count(step: string): number {
    return this.requests.filter((request) => request.step === step).length;
  }

  #receive({ url, body }: AcmeRequest, time: number): AcmeResponse | 'hang' {
    const { origin, pathname } = new URL(url);
    const [, step = '', id] = pathname.split('/');
    const jws = JSON.parse(body ?? '{}');
    const [header, payload] = [jws.protected, jws.payload].map((part = '') =>
      JSON.parse(Buffer.from(part, 'base64url').toString() || '{}'),
    );
    const order = this.orders[Number(id)];
    const request = { time, step, payload, host: order?.host ?? payload.identifiers?.[0].value };
    this.requests.push(request);
    const intercepted = this.intercept(request);
    if (intercepted) return intercepted;
    if (!body) return this.#read(origin, step, id ?? '');
    if (!this.#nonces.delete(header.nonce)) return problem(400, 'badNonce');
    const account = this.accounts.get(jws.signature);
    if (account?.isDeactivated) return problem(403, 'unauthorized', 'Account has been deactivated');
    if (step === 'new-account') {
      this.accounts.set(jws.signature, account ?? payload);
      this.#thumbprint = createHash('sha256')
        .update(JSON.stringify(header.jwk))
        .digest('base64url');
      return reply({}, { location: `${origin}/account/${jws.signature}` }, account ? 200 : 201);
    }
    if (!account) return problem(400, 'accountDoesNotExist');
    if (step === 'account')
      return reply({ ...Object.assign(account, payload), orders: `${origin}/orders` });
    if (step === 'orders')
      return reply({ orders: this.orders.map(({ id }) => `${origin}/order/${id}`) });
    return this.#advance(origin, order ?? this.#newOrder(request), request);
  }

  #read(origin: string, step: string, serial: string): AcmeResponse {
    if (step === 'ari') {
      const [start, end] = this.window!(serial).map((time) => new Date(time));
      return reply({ suggestedWindow: { start, end } });
    }
    return reply({
      newNonce: `${origin}/nonce`,
      newAccount: `${origin}/new-account`,
      newOrder: `${origin}/new-order`,
      renewalInfo: this.window && `${origin}/ari`,
      meta: this.meta,
    });
  }

  #newOrder({ host = '', time, payload }: FakeRequest): Order {
    const stuck = this.orders.find((order) => order.host === host && order.status === 'pending');
    if (stuck && this.dialect === 'zerossl') return stuck;
    const isAuthorized =
      !this.wrongDns.has(host) &&
      this.orders.some((order) => order.host === host && order.status === 'valid');
    const order: Order = {
      ...payload,
      id: this.orders.length,
      host,
      time,
      status: isAuthorized ? 'ready' : 'pending',
    };
    this.orders.push(order);
    return order;
  }

  #advance(origin: string, order: Order, { step, payload, time }: FakeRequest): AcmeResponse {
    const url = (name: string): string => `${origin}/${name}/${order.id}`;
    if (step === 'challenge' && order.status === 'pending') {
      if (order.validation && this.dialect === 'boulder')
        return problem(409, 'conflict', 'Authorization is already being validated');
      if (!order.validation || this.dialect === 'step-ca')
        order.validation = {
          endsAt: time + this.validationMs,
          fails: this.wrongDns.has(order.host),
        };
    }
    if (payload.status === 'deactivated') order.status = 'invalid';
    this.#endValidation(order, time);
    if (step === 'order' && order.status === 'processing') order.status = 'valid';
    if (step === 'finalize') {
      if (order.status !== 'ready') return problem(403, 'orderNotReady');
      Object.assign(order, { status: 'processing', csr: payload.csr });
    }
    if (step === 'certificate')
      return reply({
        host: order.host,
        key: order.csr!,
        serial: `s${order.id}`,
        from: time,
        to: time + this.lifetimeMs,
      } satisfies FakeLeaf);
    if (step === 'authorization') {
      const status = ['pending', 'invalid'].includes(order.status) ? order.status : 'valid';
      const { validation } = order;
      const hasFailed = validation?.fails && time >= validation.endsAt;
      const isProcessing =
        status === 'pending' && validation && ['rfc', 'zerossl'].includes(this.dialect);
      const challenge = {
        type: 'http-01',
        status: isProcessing ? 'processing' : status,
        token: 'token',
        url: url('challenge'),
        error: hasFailed ? { detail: 'connection refused' } : undefined,
      };
      return reply(
        { status, challenges: [{ type: 'dns-01' }, challenge] },
        isProcessing && this.dialect === 'zerossl' ? { 'retry-after': '86400' } : {},
      );
    }
    const links = {
      authorizations: [url('authorization')],
      finalize: url('finalize'),
      certificate: url('certificate'),
    };
    return reply({ ...order, ...links }, { location: url('order') });
  }

  #endValidation(order: Order, time: number): void {
    const { status, validation } = order;
    if (status !== 'pending' || !validation || time < validation.endsAt) return;
    if (!validation.fails) order.status = 'ready';
    else if (['rfc', 'boulder'].includes(this.dialect)) order.status = 'invalid';
  }
}
