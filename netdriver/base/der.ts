// Enough DER (X.690) for self-signed certificates, without loading an X.509 library.

export const SEQUENCE = 0x30;
export const BIT_STRING = 0x03;
export const VERSION_3 = Buffer.from('a003020102', 'hex');
/** From 1970, without expiry (RFC 5280, section 4.1.2.5). */
export const ALWAYS_VALID = der(
  SEQUENCE,
  der(0x17, Buffer.from('700101000000Z')),
  der(0x18, Buffer.from('99991231235959Z')),
);

/** An element with up to 65,535 bytes. */
export function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const longForm = length < 256 ? [0x81, length] : [0x82, length >> 8, length & 255];
  return Buffer.concat([Buffer.from([tag, ...(length < 128 ? [length] : longForm)]), content]);
}
