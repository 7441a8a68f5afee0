import type { ImageRecipe } from '../busybox-image.ts';

export const TRIPLET = `${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu`;

export interface DebianRecipe extends ImageRecipe {
  /** Libraries that are not listed here come from this machine. */
  readonly packages: readonly string[];
  /** The programs whose shared libraries the image needs. */
  readonly programs: readonly string[];
  /** A Bash script. It runs on this machine, in the directory of the unpacked packages. */
  readonly build?: string;
  /** Files that `build` finds there, by path. */
  readonly sources?: Readonly<Record<string, string>>;
}

/** The files that define one account besides root and nobody. */
export function accountFiles(user: string, id: number, home: string): Record<string, string> {
  return {
    'etc/passwd': [
      'root:x:0:0::/root:/bin/sh',
      `${user}:x:${id}:${id}::${home}:/bin/sh`,
      'nobody:x:65534:65534::/:/bin/false\n',
    ].join('\n'),
    'etc/group': `root:x:0:\n${user}:x:${id}:\nnogroup:x:65534:\n`,
  };
}
