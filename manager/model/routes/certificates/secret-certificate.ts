import { errorMessage } from '../../../../common/base/errors.ts';
import {
  type Chain,
  flawOf,
  intermediatesOf,
  parseChain,
} from '../../../../common/edge/routes/chain.ts';
import { readKeyPair } from '../../../../common/edge/routes/pem.ts';
import type { Secret } from '../../../../proto/gen/swarm/objects.ts';
import { IssuedCertificate, type RouteSecret } from '../../../../proto/gen/swarm/routes.ts';
import type { ReadTx } from '../../../store/types.ts';
import { versionIn } from '../../file-versions.ts';
import { nameOf } from '../../specs/specs.ts';

const SOURCE_PREFIX = 'secret:';

/** A secret's certificate, in the form that a host keeps it. */
export type SecretCertificate =
  | { readonly copy: IssuedCertificate; readonly chain: Chain; readonly error?: undefined }
  | { readonly copy?: undefined; readonly chain?: undefined; readonly error: string };

/** Parsing takes milliseconds, and many hosts may share a secret. */
const parsed = new WeakMap<Secret, SecretCertificate>();

export function certificateIn(tx: ReadTx, { id }: Pick<RouteSecret, 'id'>): SecretCertificate {
  const secret = tx.get('secret', id);
  if (!secret) return { error: 'it does not exist' };
  const certificate = parsed.get(secret) ?? parse(secret);
  parsed.set(secret, certificate);
  return certificate;
}

export function sourceOfSecret(secret: Secret): string {
  return SOURCE_PREFIX + versionIn(secret).base;
}

export function seriesOfCopy({ source }: IssuedCertificate): string {
  return source.slice(SOURCE_PREFIX.length);
}

function parse(secret: Secret): SecretCertificate {
  try {
    const pair = readKeyPair(Buffer.from(secret.spec?.data ?? []).toString());
    const chain = parseChain(pair);
    const [leaf] = chain;
    const ends = [leaf, ...intermediatesOf(chain)].map(({ validTo }) => Date.parse(validTo));
    const copy = IssuedCertificate.fromPartial({
      pair,
      source: sourceOfSecret(secret),
      secret: { id: secret.id, name: nameOf(secret.spec) },
      serial: leaf.serialNumber.toLowerCase(),
      notBefore: new Date(leaf.validFrom),
      notAfter: new Date(Math.min(...ends)),
      obtainedAt: secret.meta?.createdAt,
      flaw: flawOf(chain),
    });
    return { copy, chain };
  } catch (error) {
    return { error: errorMessage(error) };
  }
}
