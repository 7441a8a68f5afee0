import { copyFileSync, renameSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { bundle } from '../../packaging/bundle.ts';

const require = createRequire(import.meta.url);

/** Writes the programs to `folder` as the package has them, with the native code for this machine. */
export async function writeBundled(folder: string): Promise<void> {
  await bundle(process.cwd(), folder);
  copyAddons(folder);
}

export function copyAddons(folder: string): void {
  const leveldb = join(dirname(require.resolve('classic-level')), 'prebuilds');
  const prebuilt =
    process.arch === 'arm64'
      ? 'linux-arm64/classic-level.armv8.node'
      : 'linux-x64/classic-level.node';
  replace(join(leveldb, prebuilt), join(folder, 'classic-level.node'));
  const koffi = dirname(require.resolve(`@koromix/koffi-linux-${process.arch}`));
  replace(join(koffi, `linux_${process.arch}/koffi.node`), join(folder, 'koffi.node'));
}

/** Atomic, because a lab may start a program meanwhile. */
function replace(source: string, file: string): void {
  copyFileSync(source, `${file}.new`);
  renameSync(`${file}.new`, file);
}
