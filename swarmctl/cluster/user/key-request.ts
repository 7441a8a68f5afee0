import { generateKeyPairSync, sign } from 'node:crypto';

const SEQUENCE = 0x30;
const BIT_STRING = 0x03;
const VERSION_AND_EMPTY_SUBJECT = Buffer.from('0201003000', 'hex');
const NO_ATTRIBUTES = Buffer.from('a000', 'hex');
const ECDSA_WITH_SHA256 = Buffer.from('300a06082a8648ce3d040302', 'hex');

/**
 * A new P-256 key and its PKCS #10 request (RFC 2986), as PEM. The request has a fixed shape, and is
 * encoded here because an X.509 library in the bundle would slow down the start of every command.
 */
export function createKeyRequest(): { readonly key: string; readonly csr: string } {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const spki = publicKey.export({ type: 'spki', format: 'der' });
  const info = der(SEQUENCE, VERSION_AND_EMPTY_SUBJECT, spki, NO_ATTRIBUTES);
  const signature = der(BIT_STRING, Buffer.of(0), sign('sha256', info, privateKey));
  const request = der(SEQUENCE, info, ECDSA_WITH_SHA256, signature).toString('base64');
  const lines = request.replace(/.{1,64}/g, '$&\n');
  return {
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
    csr: `-----BEGIN CERTIFICATE REQUEST-----\n${lines}-----END CERTIFICATE REQUEST-----\n`,
  };
}

/** Every value of the request is shorter than 256 bytes. */
function der(tag: number, ...parts: Buffer[]): Buffer {
  const value = Buffer.concat(parts);
  const length = value.length < 0x80 ? [value.length] : [0x81, value.length];
  return Buffer.concat([Buffer.of(tag, ...length), value]);
}
