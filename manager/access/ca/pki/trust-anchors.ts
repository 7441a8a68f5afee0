// A root outlives the clock that dated it, so its dates must not depend on that clock being right.
import { X509Certificate } from 'node:crypto';
import { splitPemBundle } from '../../../../common/formats/pem.ts';
import { EARLIEST_PLAUSIBLE_TIME, type Validity, validityOf } from './clock-skew.ts';

export const ROOT_COMMON_NAME = 'swarm-ca';
const ROOT_VALIDITY_MS = 630_720_000_000; // 20 years
/** Releases up to 0.2.0 began a root an hour before its creation. */
const LEGACY_ROOT_SPAN_MS = ROOT_VALIDITY_MS + 3_600_000;

/** The validity of a root that is generated when the clock reads `now`. */
export function rootValidity(now: number): Validity {
  return { notBefore: 0, notAfter: Math.max(now, EARLIEST_PLAUSIBLE_TIME) + ROOT_VALIDITY_MS };
}

/** When nodes trust the first root in `pem`. A root that a user supplied keeps its own dates. */
export function anchorValidity(pem: string): Validity {
  const stated = validityOf(pem);
  return isLegacyRoot(pem) ? rootValidity(stated.notAfter - ROOT_VALIDITY_MS) : stated;
}

/**
 * The bundle for TLS, with each root dated by `anchorValidity`. OpenSSL checks the dates of a trust
 * anchor but not its self-signature, so a node can do this without the CA key or a connection.
 */
export function trustAnchors(bundlePem: string): Buffer {
  const roots = splitPemBundle(bundlePem).map((pem) => (isLegacyRoot(pem) ? redated(pem) : pem));
  return Buffer.from(roots.join(''));
}

function isLegacyRoot(pem: string): boolean {
  const { notBefore, notAfter } = validityOf(pem);
  if (notAfter - notBefore !== LEGACY_ROOT_SPAN_MS) return false;
  return new X509Certificate(pem).subject === `CN=${ROOT_COMMON_NAME}`;
}

function redated(pem: string): string {
  const der = Buffer.from(new X509Certificate(pem).raw);
  const [stated, wanted] = [validityOf(pem), anchorValidity(pem)];
  for (const end of ['notBefore', 'notAfter'] as const) {
    // RFC 5280 has two-digit years until 2049. Keeping the width keeps all DER lengths.
    const skipped = new Date(stated[end]).getUTCFullYear() < 2050 ? 2 : 0;
    const encode = (time: number): string =>
      `${new Date(time).toISOString().replace(/\D/g, '').slice(skipped, 14)}Z`;
    const offset = der.indexOf(encode(stated[end]));
    if (offset < 0) return pem;
    der.write(encode(wanted[end]), offset);
  }
  return new X509Certificate(der).toString();
}
