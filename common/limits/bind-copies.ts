import type { LimitTable } from './limit.ts';

const hint =
  'Build the files into the image, keep data in a named volume, or mount an absolute path of the nodes.';

/** A relative bind mount of a Compose file, whose files are sent to the nodes as configs. */
export const BIND_COPY_LIMITS = {
  entries: { subject: 'files and directories in a relative bind mount', max: 256, hint },
  bytes: { subject: 'size of a relative bind mount', max: 2 * 1024 * 1024, unit: 'bytes', hint },
} as const satisfies LimitTable;
