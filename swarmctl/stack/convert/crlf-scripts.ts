/** Git for Windows checks scripts out with CRLF, and Linux then reports only "no such file or directory". */
import { join, resolve } from 'node:path';
import { decodeText, LINE_COMMENTS } from '../../../common/formats/text-file.ts';
import { BUILD_LIMITS } from '../../../common/limits/image.ts';
import { relativePosix } from '../../base/platform/paths.ts';
import type { Build } from '../../compose/project.ts';
import type { Report } from './report.ts';
import type { ServiceScope, StackScope } from './scope.ts';

/** The kernel reads no more of a script. */
const SHEBANG_BYTES = 256;
const CANDIDATES_MAX = 1_000;

export function warnOfCrlfScript(
  { files, loaded }: StackScope,
  path: string,
  report: Report,
): void {
  let head: string;
  try {
    if (files.stat(path)?.kind !== 'file') return;
    head = files.read(path, SHEBANG_BYTES).toString();
  } catch {
    return; // If the deploy needs the file, it reports the error.
  }
  const script = `the script ${relativePosix(loaded.directory, path)}`;
  if (/^\uFEFF?#!.*\r\n/.test(head)) {
    report.warn(
      `${script} has CRLF line ends, so Linux cannot execute it: save it with LF, and add "* text=auto eol=lf" to .gitattributes`,
    );
  } else if (head.startsWith('\uFEFF#!')) {
    report.warn(`${script} starts with a BOM, so Linux cannot execute it: save it without one`);
  }
}

/** Checks the files that the Dockerfile or the command names, so that a large context costs nothing. */
export function warnOfCrlfScripts(scope: ServiceScope, build: Build): void {
  const { command, entrypoint } = scope.service;
  const dockerfile = dockerfileText(scope.stack, build);
  if (/dos2unix|\\r/.test(dockerfile)) return;
  const words =
    [dockerfile, command, entrypoint]
      .flat()
      .join(' ')
      .match(/[\w./-]{1,256}/g) ?? [];
  // /app/bin/start may be bin/start or start in the context.
  const names = [...new Set(words)]
    .slice(-CANDIDATES_MAX)
    .flatMap((word) => word.split('/').map((_, at, parts) => parts.slice(at).join('/')))
    .filter((name) => !name.includes('..'));
  for (const path of new Set(names.map((name) => join(build.context, name)))) {
    warnOfCrlfScript(scope.stack, path, scope.report.at('build'));
  }
}

/** Empty if it is unreadable, which the build reports. */
export function dockerfileText({ files }: StackScope, build: Build): string {
  if (build.dockerfile_inline !== undefined) return build.dockerfile_inline;
  const path = resolve(build.context, build.dockerfile ?? 'Dockerfile');
  try {
    if (files.stat(path)?.kind !== 'file') return '';
    return decodeText(files.read(path, BUILD_LIMITS.dockerfile.max), LINE_COMMENTS);
  } catch {
    return '';
  }
}
