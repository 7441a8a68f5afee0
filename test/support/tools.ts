import { existsSync } from 'node:fs';

/** Where install-packages.sh unpacks programs whose packages it must not install. */
export const TOOLS = '/usr/local/lib/swarm-ts-tests';

/** Statically linked, so it runs in an otherwise empty image. */
export const BUSYBOX = existsSync(`${TOOLS}/busybox`) ? `${TOOLS}/busybox` : '/bin/busybox';
