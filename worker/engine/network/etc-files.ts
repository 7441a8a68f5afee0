import { join } from 'node:path';

export interface EtcFile {
  readonly source: string;
  readonly destination: string;
}

/** What the engine writes for a container with each start, and where the container has it. */
export function etcFiles(filesDir: string): EtcFile[] {
  return ['hostname', 'hosts', 'resolv.conf'].map((name) => ({
    source: join(filesDir, name),
    destination: `/etc/${name}`,
  }));
}
