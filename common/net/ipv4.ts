/** No leading zeros: some programs read them as octal. */
const BYTE = '(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])';
const DOTTED_QUAD = new RegExp(`^${BYTE}[.]${BYTE}[.]${BYTE}[.]${BYTE}$`);

export function isIpv4(text: string): boolean {
  return DOTTED_QUAD.test(text);
}

/** A dotted quad as an unsigned 32-bit number; undefined for any other text. */
export function parseIpv4(text: string): number | undefined {
  const bytes = DOTTED_QUAD.exec(text);
  if (!bytes) return undefined;
  let value = 0;
  for (let i = 1; i <= 4; i++) value = value * 256 + Number(bytes[i]);
  return value;
}

export function formatIpv4(ip: number): string {
  return `${ip >>> 24}.${(ip >>> 16) & 0xff}.${(ip >>> 8) & 0xff}.${ip & 0xff}`;
}
