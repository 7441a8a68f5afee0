import { createReadStream } from 'node:fs';
import { rm } from 'node:fs/promises';
import { unlessAborted } from '../../../../common/async/abort.ts';
import { machineFiles } from '../../../../common/system/storage/files.ts';
import { provenancePath } from './provenance.ts';
import { indexPath } from './staged-index.ts';
import type { OperationIo, RunOperation } from './transfer-process.ts';

/** Writes the index of a staged copy, after rebuilding it if a pass was interrupted. */
export async function sendIndex(
  run: RunOperation,
  staging: string,
  hasProbes: boolean,
  { signal, write }: Required<OperationIo>,
): Promise<void> {
  if (!(await machineFiles.exists(indexPath(staging)))) {
    await rm(provenancePath(staging), { force: true });
    await run('rebuildIndex', { staging, hasProbes }, { signal });
  }
  for await (const chunk of createReadStream(indexPath(staging))) {
    await unlessAborted(write(chunk), signal);
  }
}
