// What a volume's archive carries beside its files. Nodes and `cluster migrate` both write it.

import { createHash } from 'node:crypto';
import { encodeUtf8 } from '../formats/tar/entry.ts';
import { paxHeader } from '../formats/tar/writer.ts';

/** Starts the global `comment` record with the volume's labels. Other programs ignore comments. */
export const LABELS_COMMENT = 'swarm volume labels: ';

/** On the volume's root, so every copy has it. Containers cannot see it. */
export const WRITER_NAMES_XATTR = 'trusted.swarm.hosts.1';

export function labelsHeader(labels: Readonly<Record<string, string>>): Buffer {
  return paxHeader('g', [['comment', encodeUtf8(`${LABELS_COMMENT}${JSON.stringify(labels)}`)]]);
}

/** The row of `WRITER_NAMES_XATTR` for a slot that succeeds a container. Its first task adds its program. */
export function inheritedName(service: string, slot: number, hostname: string): string {
  const digest = createHash('sha256')
    .update(JSON.stringify([service, slot]))
    .digest('hex');
  return `${digest.slice(0, 6)}000000${hostname}`;
}
