import { mkdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Lab } from '../../e2e/lab.ts';

/** Copies what the daemons of a lab logged to a folder of this name, so that it outlives the lab. */
export async function keepLogs(lab: Lab, name: string): Promise<string> {
  const dir = join(tmpdir(), name);
  await mkdir(dir, { recursive: true });
  for (const host of lab.hosts) {
    await writeFile(join(dir, `${host}.log`), await lab.verb('logs', host));
  }
  return `the logs of the daemons are in ${dir}`;
}
