import { accountFiles } from '../../../runtime/rootfs.ts';
import { RootedFs } from '../../../runtime/system/rooted-fs.ts';
import { bindSources } from '../bind-sources.ts';
import { mergeSeed } from '../merge-seed.ts';
import { readTree, statPath } from '../read-archive.ts';
import { mountVolume, unmountPath } from '../volume-mount.ts';
import { createSource, fillSource, pinSource, probeSource } from '../volume-source.ts';
import { type WriteTreeOptions, writeTree } from '../write-archive.ts';

/** `root` is a container's root directory, as a path of the host. */
interface InRoot {
  readonly root: string;
  readonly path: string;
}

/**
 * Everything that the engine does on paths that users choose. Arguments and results are plain data,
 * so that an operation can run in the daemon or in a helper process.
 */
export const OPERATIONS = {
  mountVolume,
  unmountPath,
  probeSource,
  createSource,
  fillSource,
  mergeSeed,
  pinSource,
  bindSources,
  readAccounts: (args: { root: string }) => inRoot(args.root, accountFiles),
  statPath: (args: InRoot) => inRoot(args.root, async (root) => statPath(root, args.path)),
  writeTree: (args: InRoot & WriteTreeOptions, tar: AsyncIterable<Buffer>) =>
    inRoot(args.root, (root) => writeTree(root, args.path, tar, args)),
  async *readTree(args: InRoot): AsyncGenerator<Buffer> {
    const root = RootedFs.at(args.root);
    try {
      yield* readTree(root, args.path);
    } finally {
      root.close();
    }
  },
};

export type OperationName = keyof typeof OPERATIONS;
export type ArgsOf<Name extends OperationName> = Parameters<(typeof OPERATIONS)[Name]>[0];
export type ResultOf<Name extends OperationName> = Awaited<ReturnType<(typeof OPERATIONS)[Name]>>;

export interface OperationRequest {
  readonly name: OperationName;
  readonly args: unknown;
}

export async function perform(
  { args, name }: OperationRequest,
  input: AsyncIterable<Buffer> | undefined,
): Promise<unknown> {
  return (OPERATIONS[name] as (args: unknown, input: unknown) => unknown)(args, input);
}

async function inRoot<T>(path: string, action: (root: RootedFs) => Promise<T>): Promise<T> {
  const root = RootedFs.at(path);
  try {
    return await action(root);
  } finally {
    root.close();
  }
}
