import { createHash, type Hash } from 'node:crypto';
import { closeSync, openSync } from 'node:fs';
import type { TreeScan } from '../../../../common/data/kept-copies.ts';
import { describe, type OpenEntry } from '../../files/tree/entry.ts';
import { walk } from '../../files/tree/walk.ts';
import { dataBlocks, hashOf, readBlock } from '../transfer/blocks.ts';
import { Tally } from '../transfer/tree-summary.ts';

/** The daemon's own xattrs on a volume's root. */
const OWN_XATTR_PREFIX = 'trusted.swarm.';

/** Blocks, so it runs in the transfer process. Times and holes do not count, since copies differ in them. */
export function scanTree(dir: string, withContent: boolean): TreeScan {
  const [tally, metadata, content] = [new Tally(), createHash('sha256'), createHash('sha256')];
  for (const entry of walk(dir)) {
    tally.add(entry);
    const { mtime: _, xattrs, ...fields } = describe(entry);
    const ofUsers = xattrs.filter(([name]) => entry.path || !name.startsWith(OWN_XATTR_PREFIX));
    metadata.update(JSON.stringify([fields, ofUsers]));
    if (withContent && entry.type === 'file') addContent(content, entry);
  }
  const layout = metadata.digest('hex');
  const digest = withContent ? content.update(layout).digest('hex') : '';
  return { fingerprint: tally.summary().fingerprint, layout, digest };
}

function addContent(content: Hash, { file, path, stats }: OpenEntry): void {
  const [fd, size] = [openSync(file.path, 'r'), Number(stats.size)];
  try {
    for (const [block] of dataBlocks(fd, size)) {
      const hash = hashOf(readBlock(fd, block, size));
      if (hash) content.update(`${path}\0${block}\0${hash}\0`);
    }
  } finally {
    closeSync(fd);
  }
}
