import { existsSync, realpathSync } from 'node:fs';
import { resolve } from 'node:path';

/** Where install-packages.sh unpacks programs whose packages it must not install. */
export const TOOLS = '/usr/local/lib/swarm-ts-tests';

/** Where install-pinned.sh links its programs. */
export const PINNED = `${TOOLS}/pinned`;

/** The path of a program that install-packages.sh or install-pinned.sh provides. */
export function programPath(program: string, searchPath = testPath(process.env)): string {
  const paths = searchPath.split(':').map((directory) => resolve(directory, program));
  const found = paths.find((path) => existsSync(path));
  if (found) return realpathSync(found);
  throw new Error(`${program} is missing; npm run test:e2e or test:long installs it`);
}

/** Statically linked, so it runs in an otherwise empty image. */
export const BUSYBOX = existsSync(`${TOOLS}/busybox`) ? `${TOOLS}/busybox` : '/bin/busybox';

/** The PATH of tests: the containerd and runc of `SWARM_RUNTIMES` come before the machine's. */
export function testPath({ PATH, SWARM_RUNTIMES }: NodeJS.ProcessEnv): string {
  if (!SWARM_RUNTIMES) return `${PATH}:${TOOLS}`;
  const bin = resolve(SWARM_RUNTIMES, 'bin');
  if (!existsSync(`${bin}/containerd`)) {
    throw new Error(
      `${bin} has no containerd; run: test/support/fetch-runtimes.sh ${SWARM_RUNTIMES}`,
    );
  }
  return `${bin}:${PATH}:${TOOLS}`;
}
