import { generateKeyPairSync, randomBytes, sign, X509Certificate } from 'node:crypto';
import type { KeyPair } from '../../proto/gen/swarm/routes.ts';
import { ALWAYS_VALID, BIT_STRING, der, SEQUENCE, VERSION_3 } from '../base/der.ts';

const INTEGER = 0x02;
const UTF8_STRING = 0x0c;
const SET = 0x31;
const ECDSA_WITH_SHA256 = Buffer.from('300a06082a8648ce3d040302', 'hex');
const COMMON_NAME = Buffer.from('0603550403', 'hex');
/** Browsers show it in their warning. */
const SUBJECT = 'swarm-ts: no certificate for this host';

/** A self-signed certificate, so that an unknown host gets a 404 over HTTPS too. */
export function fallbackCertificate(): KeyPair {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const name = der(
    SEQUENCE,
    der(SET, der(SEQUENCE, COMMON_NAME, der(UTF8_STRING, Buffer.from(SUBJECT)))),
  );
  const serial = der(INTEGER, Buffer.of(1), randomBytes(15));
  const key = publicKey.export({ format: 'der', type: 'spki' });
  const content = der(
    SEQUENCE,
    VERSION_3,
    serial,
    ECDSA_WITH_SHA256,
    name,
    ALWAYS_VALID,
    name,
    key,
  );
  const signature = der(BIT_STRING, Buffer.of(0), sign('sha256', content, privateKey));
  return {
    chainPem: new X509Certificate(der(SEQUENCE, content, ECDSA_WITH_SHA256, signature)).toString(),
    keyPem: privateKey.export({ format: 'pem', type: 'pkcs8' }).toString(),
  };
}
