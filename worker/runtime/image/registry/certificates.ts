import { X509Certificate } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createSecureContext, type SecureContext } from 'node:tls';
import { errorMessage, SwarmError } from '../../../../common/base/errors.ts';
import { errorCode } from '../../../../common/base/system-errors.ts';
import { splitPem } from './system-ca.ts';

/** Parsing a certificate takes about a millisecond, and a CA store has hundreds. */
const CERTIFICATES_PER_TURN = 10;

/** The PEM files in a registry's directory. */
export interface RegistryCertificates {
  readonly dir: string;
  /** Trusted in addition to the system's CAs. */
  readonly authorities: readonly string[];
  readonly client: { readonly cert: string; readonly key: string } | undefined;
}

interface CachedContext {
  readonly roots: readonly string[] | undefined;
  readonly files: string;
  readonly context: Promise<SecureContext>;
}

/** By directory and by whether there are roots. */
const contexts = new Map<string, CachedContext>();

/**
 * Reads each `*.crt` as a CA, and `NAME.cert` with `NAME.key` as the client certificate. Undefined if
 * there are none. Throws SWM_FAILED_PRECONDITION.
 */
export async function readCertificates(dir: string): Promise<RegistryCertificates | undefined> {
  const names = await filesIn(dir);
  const read = async (name: string) => (await readPart(join(dir, name))).toString('utf8');
  const authorities: string[] = [];
  for (const name of names.filter((one) => one.endsWith('.crt'))) {
    authorities.push(...(await readAuthorities(join(dir, name))));
  }
  const name = clientName(dir, names);
  if (authorities.length === 0 && name === undefined) return undefined;
  const client =
    name === undefined
      ? undefined
      : { cert: await read(`${name}.cert`), key: await read(`${name}.key`) };
  return { dir, authorities, client };
}

/** A TLS context that trusts `roots` and the registry's own CAs. It is cached until either changes. */
export function secureContextOf(
  roots: readonly string[] | undefined,
  own?: RegistryCertificates,
): Promise<SecureContext> {
  const key = `${own?.dir} ${Boolean(roots)}`;
  const files = JSON.stringify(own ?? null);
  const cached = contexts.get(key);
  if (cached?.files === files && cached.roots === roots) return cached.context;
  const context = newContext([...(own?.authorities ?? []), ...(roots ?? [])], own);
  contexts.set(key, { roots, files, context });
  return context;
}

async function newContext(
  authorities: string[],
  own?: RegistryCertificates,
): Promise<SecureContext> {
  let result: SecureContext;
  try {
    result = createSecureContext({ ca: [], ...own?.client });
  } catch (error) {
    throw unusable(
      `${own?.dir}: ${errorMessage(error)}`,
      'Certificates and keys must be PEM files.',
    );
  }
  // The option `ca` does the same, but blocks the event loop for all certificates at once.
  for (const [index, pem] of authorities.entries()) {
    if (index % CERTIFICATES_PER_TURN === 0) await nextTurn();
    result.context.addCACert(pem);
  }
  return result;
}

/** A `.crt` file is PEM, or DER as Windows exports it. */
async function readAuthorities(path: string): Promise<string[]> {
  const data = await readPart(path);
  // Dropping NUL bytes also reads PEM in UTF-16.
  const found = splitPem(data.toString('latin1').replaceAll('\0', ''));
  try {
    return found.length > 0 ? found : [new X509Certificate(data).toString()];
  } catch {
    // As in Docker, a file without a certificate does not keep the others from working.
    return [];
  }
}

function readPart(path: string): Promise<Buffer> {
  return readFile(path).catch((error: unknown) => {
    throw unusable(errorMessage(error), 'Make it readable by swarmd.');
  });
}

async function filesIn(dir: string): Promise<string[]> {
  try {
    return (await readdir(dir)).sort();
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes(errorCode(error))) return [];
    throw unusable(errorMessage(error), 'Make it readable by swarmd.');
  }
}

function clientName(dir: string, names: readonly string[]): string | undefined {
  const parts = names.filter((name) => /\.(cert|key)$/.test(name));
  const clients = [...new Set(parts.map((name) => name.replace(/\.(cert|key)$/, '')))];
  const [client] = clients;
  for (const name of clients.flatMap((one) => [`${one}.cert`, `${one}.key`])) {
    if (names.includes(name)) continue;
    const hint =
      'A client certificate needs both NAME.cert and NAME.key; CA certificates end in .crt.';
    throw unusable(`${dir} is missing ${name}`, hint);
  }
  if (clients.length < 2) return client;
  throw unusable(`${dir} has several client certificates: ${clients.join(', ')}`, 'Keep only one.');
}

function unusable(message: string, hint: string): SwarmError {
  return new SwarmError('SWM_FAILED_PRECONDITION', `registry certificates: ${message}`, {
    hint,
  });
}
