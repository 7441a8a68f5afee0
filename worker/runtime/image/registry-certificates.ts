import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createSecureContext, rootCertificates, type SecureContext } from 'node:tls';
import { errorMessage, SwarmError } from '../../../common/errors.ts';
import { errorCode } from '../../../common/system-errors.ts';

/**
 * What the certificates in the folder of a registry make of TLS: each `*.crt` is an authority beside
 * the usual ones, and `NAME.cert` with `NAME.key` identifies this machine. Undefined when there are
 * none. Throws SWM_FAILED_PRECONDITION for files that cannot be used.
 */
export async function readCertificates(dir: string): Promise<SecureContext | undefined> {
  const names = await filesIn(dir);
  const read = (name: string) => readFile(join(dir, name), 'utf8');
  const authorities = await Promise.all(names.filter((name) => name.endsWith('.crt')).map(read));
  const client = clientName(dir, names);
  if (authorities.length === 0 && client === undefined) return undefined;
  try {
    return createSecureContext({
      ...(authorities.length > 0 ? { ca: [...rootCertificates, ...authorities] } : {}),
      ...(client ? { cert: await read(`${client}.cert`), key: await read(`${client}.key`) } : {}),
    });
  } catch (error) {
    throw unusable(`${dir}: ${errorMessage(error)}`, 'Certificates and keys must be PEM files.');
  }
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
