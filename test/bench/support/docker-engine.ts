import { existsSync } from 'node:fs';
import { copyFile, rename, writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { run } from './shell.ts';

export interface DockerEngine {
  readonly cli: string;
  /** Starts dockerd on a lab host. */
  readonly daemon: string;
}

/** Debian 13 has Docker 26.1, whose programs also run on Debian 12. */
const SUITE = 'trixie';
const DIRECTORY = `/var/tmp/swarm-docker/${SUITE}`;
const FETCH = fileURLToPath(new URL('../../support/debian-suite.sh', import.meta.url));

/** Downloads and unpacks Debian's Docker packages on first use. Installs nothing. */
export async function fetchDocker(): Promise<DockerEngine> {
  const marker = `${DIRECTORY}/.unpacked`;
  if (!existsSync(marker)) {
    console.error(`downloading Docker from Debian ${SUITE} into ${DIRECTORY}`);
    await run(FETCH, SUITE, 'unpack', DIRECTORY, 'docker.io', 'docker-cli');
    await writeFile(marker, '');
  }
  const daemon = `${DIRECTORY}/dockerd.sh`;
  // Another lab may be running the script.
  await copyFile(new URL('dockerd.sh', import.meta.url), `${daemon}.${process.pid}`);
  await rename(`${daemon}.${process.pid}`, daemon);
  return { cli: `${DIRECTORY}/usr/bin/docker`, daemon };
}

/** The same for buildx. Resolves with the directory of the plugin. */
export async function fetchBuildx(): Promise<string> {
  const directory = `${DIRECTORY}-buildx`;
  const marker = `${directory}/.unpacked`;
  if (!existsSync(marker)) {
    await run(FETCH, SUITE, 'unpack', directory, 'docker-buildx');
    await writeFile(marker, '');
  }
  return `${directory}/usr/libexec/docker/cli-plugins`;
}
