/** Finds the path that a bind mount had when the same file was deployed from another directory. */

import { dirname, posix, resolve } from 'node:path';
import { cleanPath } from '../../../../common/data/names.ts';
import { homeVariable, isWithin, relativePosix } from '../../../base/platform/paths.ts';
import type { LoadedProject } from '../../../compose/project.ts';

export interface Bind {
  readonly service: string;
  readonly target: string;
  readonly source: string;
  readonly relative?: boolean | undefined;
}

interface Earlier {
  readonly directory?: string | undefined;
  readonly binds: readonly Bind[];
}

/** A directory of this client, and its counterpart in the earlier deploy. */
type Anchor = readonly [local: string, earlier: string];

/** Returns the earlier paths that each of `binds` may stand for, the likeliest first. */
export function sourcePaths(
  { directory, environment }: Pick<LoadedProject, 'directory' | 'environment'>,
  binds: readonly Bind[],
  earlier: Earlier,
): (bind: Bind) => string[] {
  const variables = [environment['PWD'], homeVariable(environment)].flatMap((path) =>
    path && dirname(path) !== path ? resolve(path) : [],
  );
  /** The directories that the source may be written against: `.`, `..`, `$PWD` or `~`. */
  const basesOf = ({ source, relative }: Bind) => [
    ...(relative && !earlier.directory ? [commonAncestor(directory, source)] : []),
    ...variables.filter((base) => isWithin(source, base)),
  ];
  const anchorsOf = (bind: Bind, other: Bind): Anchor[] =>
    basesOf(bind).flatMap((base) => {
      const suffix = `/${relativePosix(base, bind.source)}`;
      return other.source.endsWith(suffix)
        ? [[base, other.source.slice(0, -suffix.length) || '/'] as const]
        : [];
    });
  const counterpart = (bind: Bind) =>
    earlier.binds.find(({ service, target }) => service === bind.service && target === bind.target);
  const ownPath = (bind: Bind) => {
    const other = counterpart(bind);
    const isSame =
      other && (other.source === cleanPath(bind.source) || anchorsOf(bind, other).length > 0);
    return isSame ? other.source : undefined;
  };

  const claimed = new Set(binds.map((bind) => ownPath(bind) ?? cleanPath(bind.source)));
  const pairs = binds.flatMap((bind) => {
    const other = counterpart(bind);
    // An unchanged absolute path says nothing about the directories.
    return other && (bind.relative || other.source !== cleanPath(bind.source))
      ? [[bind, other] as const]
      : [];
  });
  const renamed = binds
    .filter((bind) => !counterpart(bind))
    .flatMap((bind) =>
      earlier.binds
        .filter(
          ({ service, target, source }) =>
            !claimed.has(source) && (service === bind.service || target === bind.target),
        )
        .flatMap((other) => anchorsOf(bind, other)),
    );
  // `.` fits any path, so it is the weakest evidence.
  const whole = pairs.flatMap(([bind, other]) =>
    basesOf(bind)
      .filter((base) => base === resolve(bind.source))
      .map((base): Anchor => [base, other.source]),
  );
  const anchors = [
    ...(earlier.directory ? [[directory, earlier.directory] as const] : []),
    ...pairs.flatMap(([bind, other]) => anchorsOf(bind, other)),
    ...renamed,
    ...whole,
  ].filter(([local], index, all) => all.findIndex(([other]) => other === local) === index);

  return (bind) => {
    const own = ownPath(bind);
    if (own) return [own];
    const moved = anchors
      .filter(([local]) => basesOf(bind).includes(local) || (bind.relative && local === directory))
      .map(([local, path]) => posix.resolve(path, relativePosix(local, bind.source)));
    return bind.relative ? [...moved, cleanPath(bind.source)] : [cleanPath(bind.source), ...moved];
  };
}

function commonAncestor(directory: string, path: string): string {
  const parent = dirname(directory);
  return isWithin(path, directory) || parent === directory
    ? directory
    : commonAncestor(parent, path);
}
