import { createPrivateKey } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { errorMessage } from '../../../common/base/errors.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { certificatesOf } from '../../../common/edge/routes/chain.ts';
import { wildcardOf } from '../../../common/edge/routes/route.ts';
import type { KeyPair, VirtualHost } from '../../../proto/gen/swarm/routes.ts';
import { digest, FILES, fileOf } from './syntax.ts';
import type { CertificateFile, CompiledHost, ProxyEnvironment } from './types.ts';
import { isHost } from './validate.ts';

/** As many as fit a line of the crt-list. Further hosts present the wildcard, which is valid for them. */
const MAX_EXCLUSIONS = 200;

export function compileCertificate({
  host,
  certificate,
}: VirtualHost): Pick<CompiledHost, 'certificate' | 'certificateError'> {
  try {
    const isUsed = certificate && isHost(host);
    return {
      certificate: isUsed ? certificateFile(host, certificate) : undefined,
      certificateError: '',
    };
  } catch (error) {
    return {
      certificate: undefined,
      certificateError: `its certificate is invalid: ${errorMessage(error)}`,
    };
  }
}

/** Encodes the pair anew, since an empty line would end the payload of a runtime command. */
function certificateFile(host: string, { chainPem, keyPem }: KeyPair): CertificateFile {
  const chain = certificatesOf(chainPem);
  const key = createPrivateKey(keyPem);
  if (!chain[0]?.checkPrivateKey(key)) throw new Error('no certificate matches the key');
  const cert = chain.join('');
  // The distributions' OpenSSL refuses short keys and SHA-1, and HAProxy would then not start.
  createSecureContext({ cert, ca: [], ciphers: 'DEFAULT:@SECLEVEL=2' });
  return {
    host,
    file: `${digest(host)}.pem`,
    pem: `${cert}${key.export({ type: 'pkcs8', format: 'pem' })}`,
    isEcdsa: key.asymmetricKeyType === 'ec',
    serial: chain[0].serialNumber.toLowerCase(),
  };
}

/** The SNI filter keeps a certificate from being presented for its other names. */
export function crtListLine({ file, host }: CertificateFile, directory: string): string {
  return `${directory}/${file} ${host} ${host}.`;
}

/** Negative filters by wildcard host: HAProxy prefers an ECDSA wildcard to a host's own RSA certificate. */
export function wildcardExclusions(hosts: readonly CompiledHost[]): Map<string, string> {
  const certificates = hosts.flatMap((host) => host.certificate ?? []);
  const outranked = groupBy(
    certificates.filter(({ isEcdsa }) => !isEcdsa),
    ({ host }) => wildcardOf(host),
  );
  const exclusions = new Map<string, string>();
  for (const { host, isEcdsa } of certificates) {
    const filters = outranked
      .get(host)
      ?.slice(0, MAX_EXCLUSIONS)
      .map((own) => ` !${own.host}`);
    if (isEcdsa && filters) exclusions.set(host, filters.join(''));
  }
  return exclusions;
}

export function certificateFiles(
  hosts: readonly CompiledHost[],
  { directory, fallbackCertificate }: ProxyEnvironment,
): [string, string][] {
  const certificates = hosts.flatMap((host) => host.certificate ?? []);
  const exclusions = wildcardExclusions(hosts);
  const list = [
    // HAProxy presents the first certificate when no filter matches.
    `${directory}/${FILES.fallbackCertificate} fallback.invalid`,
    ...certificates.map(
      (certificate) =>
        crtListLine(certificate, directory) + (exclusions.get(certificate.host) ?? ''),
    ),
  ];
  return [
    [FILES.fallbackCertificate, fileOf([fallbackCertificate.chainPem, fallbackCertificate.keyPem])],
    ...certificates.map(({ file, pem }): [string, string] => [file, pem]),
    [FILES.certificates, fileOf(list)],
  ];
}
