import { join } from 'node:path';

export interface EtcFile {
  readonly source: string;
  readonly destination: string;
}

/** The files that the engine writes on each start, and their paths in the container. */
export function etcFiles(filesDir: string): EtcFile[] {
  return ['hostname', 'hosts', 'resolv.conf'].map((name) => ({
    source: join(filesDir, name),
    destination: `/etc/${name}`,
  }));
}
