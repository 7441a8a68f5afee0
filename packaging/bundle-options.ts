import type { BuildOptions } from 'esbuild';

/** Where an installation has its own Node.js. */
export const INTERPRETER = '/usr/lib/swarm-ts/node';

/** The esbuild options of both programs. */
export const SHARED = {
  bundle: true,
  platform: 'node',
  target: 'node24',
  // Node keeps the text of what it runs in memory.
  minifyWhitespace: true,
  lineLimit: 200,
  legalComments: 'none',
  metafile: true,
  logLevel: 'warning',
} as const satisfies BuildOptions;
