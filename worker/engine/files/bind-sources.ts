import { bindMount, makeReadOnly } from '../../runtime/rootfs.ts';
import { unlessMissing, using } from '../../runtime/system/held-file.ts';
import { RootedFs } from '../../runtime/system/rooted-fs.ts';
import { holdSource, type Source } from './volume-source.ts';

export interface SourceBind {
  readonly source: Source;
  readonly destination: string;
  readonly readOnly: boolean;
  readonly recursive: boolean;
}

/** Mounts sources in a stopped container's rootfs, where the running container would see them. */
export function bindSources(args: {
  root: string;
  binds: readonly SourceBind[];
  /** Files that must exist, although their sources appear only at the first start. */
  placeholders: readonly string[];
  readOnly: boolean;
}): void {
  const root = RootedFs.at(args.root);
  try {
    const binds = args.binds.toSorted((a, b) => a.destination.length - b.destination.length);
    for (const one of binds) bind(root, one);
    for (const path of args.placeholders) root.ensure(path, 'file').close();
    if (args.readOnly) closeForWriting(root);
  } finally {
    root.close();
  }
}

function bind(root: RootedFs, { destination, source, ...options }: SourceBind): void {
  const from = unlessMissing(() => holdSource(source));
  if (!from) return;
  using(from, () => {
    const isDirectory = from.stats().isDirectory();
    using(root.ensure(destination, isDirectory ? 'directory' : 'file'), (place) => {
      if (place.stats().isDirectory() !== isDirectory) return;
      bindMount(from.path, place.path, () => root.follow(destination), options);
    });
  });
}

/** Makes the rootfs read-only, as in the running container. Its mounts may still be writable. */
function closeForWriting(root: RootedFs): void {
  using(root.directory('/'), makeReadOnly);
}
