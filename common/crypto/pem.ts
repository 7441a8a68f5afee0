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
