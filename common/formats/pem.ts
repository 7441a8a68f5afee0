const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----([^-]*)(-----END \1-----)?/g;

/** The certificates of a PEM bundle, each as PEM of its own. */
export function splitPemBundle(bundle: string): string[] {
  return bundle.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----\n?/g) ?? [];
}

/** A PEM bundle without anything but the certificates, each in the same form. */
export function normalizePem(bundle: string): string {
  return splitPemBundle(bundle.replace(/\r/g, ''))
    .map((pem) => `${pem.trim()}\n`)
    .join('');
}

/** The blocks whose label ends with `type`, also truncated ones, without the white space that editors add. */
export function rewrappedBlocks(pem: string, type: string): string[] {
  return [...pem.matchAll(BLOCK)]
    .filter(([, label]) => label?.endsWith(type))
    .map(([, label, body = '', end = '']) => {
      const lines = body.replace(/\s/g, '').replace(/.{1,64}/g, '$&\n');
      return `-----BEGIN ${label}-----\n${lines}${end}\n`;
    });
}
