import { posix } from 'node:path';
import { dockerfileError, type Instruction, jsonList, parseDockerfile } from './parser.ts';

const PLAIN_MOUNT = /^--mount=[\w.,=/-]+$/;

/**
 * Rewrites the forms of `RUN --mount=type=secret` that BuildKit accepts and buildah 1.28 does not:
 * `required` without a value, `source` or no ID, and `env`. Line numbers stay. Throws SWM_INVALID_ARGUMENT.
 */
export function withPortableSecretMounts(text: string): string {
  const lines = text.split('\n');
  for (const instruction of parseDockerfile(text).instructions) {
    const { argument, endLine, flags, hasHeredoc, line, name } = instruction;
    if (name !== 'RUN' || hasHeredoc || flags.some((flag) => /[\s"'\\]/.test(flag))) continue;
    const mounts = flags.map((flag) => portableMount(flag, instruction));
    if (mounts.every(({ flag }, index) => flag === flags[index])) continue;
    const preludes = mounts.flatMap(({ prelude }) => prelude ?? []);
    lines.fill('', line, endLine);
    lines[line - 1] = [name, ...mounts.map(({ flag }) => flag), ...preludes, argument].join(' ');
  }
  return lines.join('\n');
}

function portableMount(
  flag: string,
  { argument, line }: Instruction,
): { flag: string; prelude?: string } {
  if (!PLAIN_MOUNT.test(flag)) return { flag };
  const fields = flag.slice('--mount='.length).split(',');
  const options: Record<string, string> = Object.fromEntries(
    fields.map((field) => (field.includes('=') ? field.split('=') : [field, 'true'])),
  );
  const { type, env, source, src, id: named = source ?? src, ...others } = options;
  if (type !== 'secret') return { flag };
  const target = others['target'] ?? others['dst'] ?? others['destination'];
  const id = named ?? posix.basename(target ?? '');
  if (!id) throw dockerfileError(line, 'a secret mount needs "id" or "target"');
  // Any USER gets the variable, so the shell must be able to read the file.
  const pairs = Object.entries({ type, id, ...(env && { mode: '0444' }), ...others });
  const portable = `--mount=${pairs.map((pair) => pair.join('=')).join()}`;
  if (!env) return { flag: portable };
  if (jsonList(argument) || !/^[a-z_]\w*$/i.test(env)) {
    const problem =
      'with buildah, "env" of a secret mount needs the shell form of RUN and a shell variable name';
    throw dockerfileError(line, problem);
  }
  const file = target ?? `/run/secrets/${id}`;
  // The dot keeps the secret's trailing newlines.
  const assignment = `${env}="$(cat ${file}; echo .)"; export ${env}="\${${env}%.}"`;
  return { flag: portable, prelude: `if [ -f ${file} ]; then ${assignment}; fi;` };
}
