import { existsSync } from 'node:fs';

/** Flags that give a busybox task this machine's Node.js as `/node`: the lab has no image with it. */
export const NODE_MOUNTS = [
  ...['/lib', '/lib64', '/usr/share'].filter(existsSync).map((path) => [path, path]),
  [process.execPath, '/node'],
].map(([source, target]) => `--mount=type=bind,src=${source},dst=${target},readonly`);
