/** Whether this is the unspecified (wildcard) address of IPv4 or IPv6, in canonical form. */
export function isUnspecifiedAddress(address: string): boolean {
  return address === '0.0.0.0' || address === '::';
}
