import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import type { Platform } from './platforms.ts';
import { play } from './play.ts';
import type { Project } from './project.ts';
import type { Transcript } from './transcript.ts';

export const RECORDINGS = `${homedir()}/.cache/swarm-ts/compose-check`;

/** A transcript holds only for the same project and the same content of these. */
const INPUTS = ['probe.sh', 'probes.ts', 'project.ts', 'push-images.ts', 'transcript.ts'].map(
  (name) => readFileSync(new URL(name, import.meta.url), 'utf8'),
);

/** Plays the projects and stores their transcripts. With `reuses`, only those that have none. */
export async function transcriptsOf(
  platform: Platform,
  projects: readonly Project[],
  reuses: boolean,
): Promise<Transcript[]> {
  const fileOf = (project: Project) => {
    const hash = createHash('sha256')
      .update(JSON.stringify([project, INPUTS]))
      .digest('hex');
    return `${RECORDINGS}/${project.name}.${hash.slice(0, 12)}.${platform.name}.json`;
  };
  const missing = projects.filter((project) => !reuses || !existsSync(fileOf(project)));
  const played = missing.length > 0 ? await play(platform, missing) : [];
  mkdirSync(RECORDINGS, { recursive: true });
  for (const [index, project] of missing.entries())
    writeFileSync(fileOf(project), JSON.stringify({ project, ...played[index] }));
  return projects.map((project) => JSON.parse(readFileSync(fileOf(project), 'utf8')) as Transcript);
}
