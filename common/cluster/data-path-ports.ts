import type { Encryption } from '../docker/networks/network-options.ts';

/** The UDP port on which a node receives overlay traffic; with ESP, after decryption. 4791 is RoCE's. */
export function outerPort(encryption: Encryption | undefined, dataPathPort: number): number {
  if (!encryption) return dataPathPort;
  return dataPathPort + (encryption === 'esp' ? 1 : 3);
}
