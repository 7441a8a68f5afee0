/** A name that can be a certificate's SAN. A numeric last label is a mistyped address or a port. */
export function isDnsName(text: string): boolean {
  return text.length <= 253 && /^([\w-]{1,63}\.)*(?!\d+$)[\w-]{1,63}$/.test(text);
}
