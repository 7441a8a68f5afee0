import { isIP } from 'node:net';

/** A name that can be a certificate's SAN. A numeric last label is a mistyped address or a port. */
export function isDnsName(text: string): boolean {
  return text.length <= 253 && /^([\w-]{1,63}\.)*(?!\d+$)[\w-]{1,63}$/.test(text);
}

/** A DNS name, or an IP address without the zone that a certificate cannot hold. */
export function isCertificateHost(text: string): boolean {
  return isDnsName(text) || (isIP(text) !== 0 && !text.includes('%'));
}
