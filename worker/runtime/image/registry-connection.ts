import { join } from 'node:path';
import type { Agent, RequestInit, Response } from 'undici';
import { errorMessage, SwarmError } from '../../../common/errors.ts';
import { readCertificates } from './registry-certificates.ts';
import { isInsecure, type RegistryHostInit, registryHost } from './registry-host.ts';

const CERTIFICATES_DIR = '/etc/docker/certs.d';
/** Large, and a node that asks no registry does not need it. A bundle has it as one CommonJS module. */
const http = async () => (await import('undici')).default;
/** What OpenSSL says of a chain whose end it does not know. */
const UNKNOWN_AUTHORITY = [
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
];

export interface ConnectionInit extends RegistryHostInit {
  /** Ends all requests. */
  readonly signal?: AbortSignal;
}

interface Route {
  readonly base: string;
  readonly dispatcher: Agent;
}

/**
 * HTTP to one registry, and to the token server that it names: by TLS with the certificates that the
 * operator has for it. An insecure one is asked by TLS without verification, and without TLS when it
 * has none.
 */
export class RegistryConnection {
  readonly #host: string;
  readonly #init: ConnectionInit;
  #route: Promise<Route> | undefined;

  constructor(domain: string, init: ConnectionInit) {
    this.#host = registryHost(domain);
    this.#init = init;
  }

  /**
   * `target` is a path at the registry, or a URL that it gave. `authorization` is shown to the registry
   * alone. Throws SWM_UNAVAILABLE when there is no answer.
   */
  async fetch(target: string, init: RequestInit = {}, authorization = ''): Promise<Response> {
    const { signal } = this.#init;
    this.#route ??= this.#findRoute();
    const { base, dispatcher } = await this.#route;
    const { fetch } = await http();
    const url = new URL(target, base);
    const isRegistry = url.host === new URL(base).host;
    const headers = {
      ...(init.headers as Record<string, string> | undefined),
      ...(authorization && isRegistry ? { authorization } : {}),
    };
    try {
      return await fetch(url, { ...init, headers, dispatcher, signal });
    } catch (error) {
      if (signal?.aborted) throw error;
      throw this.#unreachable(isRegistry ? `${base}/v2/` : `${url.origin}${url.pathname}`, error);
    }
  }

  async #findRoute(): Promise<Route> {
    const { certificatesDir = CERTIFICATES_DIR, insecureRegistries, signal } = this.#init;
    const secureContext = await readCertificates(join(certificatesDir, this.#host));
    const verified = !(await isInsecure(this.#host, insecureRegistries));
    const { Agent, fetch } = await http();
    const dispatcher = new Agent({ connect: { secureContext, rejectUnauthorized: verified } });
    const encrypted = { base: `https://${this.#host}`, dispatcher };
    if (verified) return encrypted;
    try {
      const answer = await fetch(`${encrypted.base}/v2/`, { dispatcher, signal });
      await answer.body?.cancel();
      return encrypted;
    } catch (error) {
      if (signal?.aborted) throw error;
      return { base: `http://${this.#host}`, dispatcher };
    }
  }

  #unreachable(url: string, error: unknown): SwarmError {
    const cause = ((error as Error).cause ?? error) as NodeJS.ErrnoException;
    const text = errorMessage(cause) || (cause.code ?? 'no response');
    const remedy = this.#remedy(text, cause.code ?? '');
    return new SwarmError('SWM_UNAVAILABLE', `Get "${url}": ${remedy ?? text}`, {
      cause: error,
      ...(remedy
        ? {}
        : { hint: 'Check that the registry is running and reachable from this node.' }),
    });
  }

  /** Part of the message, not a hint: of a task that could not pull, managers hear the message alone. */
  #remedy(text: string, code: string): string | undefined {
    const host = this.#host;
    if (UNKNOWN_AUTHORITY.includes(code)) {
      const file = join(this.#init.certificatesDir ?? CERTIFICATES_DIR, host, 'ca.crt');
      return `x509: certificate signed by unknown authority; put the CA certificate in ${file} on this node`;
    }
    if (!/wrong version number|packet length too long/.test(text)) return undefined;
    return `http: server gave HTTP response to HTTPS client; start swarmd with --insecure-registry ${host} to allow that`;
  }
}
