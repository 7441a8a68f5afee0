import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { rewrappedBlocks, splitPemBundle } from '../../../../common/formats/pem.ts';

/** The CA bundles of Debian, Fedora, openSUSE, RHEL and Alpine. The first that exists is used. */
const BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
];
const DIRECTORIES = ['/etc/ssl/certs', '/etc/pki/tls/certs'];
const FILE_BYTES_MAX = 16 * 1024 * 1024;

let cached: { readonly version: string; readonly roots: Promise<readonly string[]> } | undefined;

/**
 * The trusted CAs as PEM: those of Node.js and the system's store, which `SSL_CERT_FILE` and
 * `SSL_CERT_DIR` relocate. Returns the same array until a bundle or directory changes.
 */
export async function trustedRoots(env: NodeJS.ProcessEnv): Promise<readonly string[]> {
  const candidates = env['SSL_CERT_FILE'] ? [env['SSL_CERT_FILE']] : BUNDLES;
  const found = await Promise.all(candidates.map(versionOf));
  const bundles = [candidates[found.findIndex(Boolean)], env['NODE_EXTRA_CA_CERTS']];
  const files = bundles.flatMap((path) => path || []);
  const directories = env['SSL_CERT_DIR'] ? env['SSL_CERT_DIR'].split(':') : DIRECTORIES;
  const version = (await Promise.all([...files, ...directories].map(versionOf))).join();
  if (cached?.version !== version) cached = { version, roots: readRoots(files, directories) };
  return cached.roots;
}

/** The certificates in a PEM file, with uniform line breaks so that duplicates are equal. */
export function splitPem(text: string): string[] {
  return rewrappedBlocks(splitPemBundle(text).join(''), 'CERTIFICATE').map((pem) => pem.trim());
}

async function readRoots(files: string[], directories: string[]): Promise<string[]> {
  const paths = [...files];
  for (const directory of directories) {
    const names = await readdir(directory).catch(() => []);
    paths.push(...names.map((name) => join(directory, name)));
  }
  const roots = new Set(rootCertificates.flatMap(splitPem));
  // Most entries of a CA directory are symlinks to the same files.
  const seen = new Set<string>();
  for (const path of paths) {
    const info = await stat(path).catch(() => undefined);
    if (!info?.isFile() || info.size > FILE_BYTES_MAX || seen.has(`${info.dev} ${info.ino}`))
      continue;
    seen.add(`${info.dev} ${info.ino}`);
    for (const pem of splitPem(await readFile(path, 'latin1').catch(() => ''))) roots.add(pem);
  }
  return [...roots];
}

/** Changes when the file does; '' if there is none. */
function versionOf(path: string): Promise<string> {
  return stat(path).then(
    ({ ctimeMs, ino, size }) => `${path} ${ino} ${size} ${ctimeMs}`,
    () => '',
  );
}
