// Readers paste commands, so one that deletes data must depend on a complete copy: `COPY && DELETE`.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Page, pages, parsePage } from './pages.ts';
import { shellCommands } from './shell-commands.ts';

const DELETES = [
  /\b(volume|backup) (rm|remove) \S/,
  /\b(down|system prune)\b.* (-v|--volumes)\b/,
  /\bcluster (destroy \S|remove .*--delete-volumes)/,
  /\bapt(-get)? .*purge \S/,
  /^((sudo|xargs|ssh \S+) )*(rm|shred|mkfs\S*) \S/,
  /\brm -\w*r/,
  /\b(find|rsync) .* --?delete/,
  /\brestic .*forget/,
];
/** Complete without arguments, so prose may also name them to describe them. */
const DELETES_IN_BLOCKS = [...DELETES, /\bvolume prune\b/, /\bleave (-f|--force)/];
/** Each fails unless the copy is complete. */
const COPIES = /\b(volume export|swarm backup) .*-o |^(sudo )?(tar -c|diff -r|cmp )/;

function isUnguarded(line: string, patterns: readonly RegExp[]): boolean {
  return line
    .replace(/(^|\s)#.*/, '')
    .split(/;|\|\|/)
    .some((chain) => {
      let isCopied = false;
      for (const link of chain.split('&&')) {
        const commands = shellCommands(link).map((words) => words.join(' '));
        const deletes = commands.some(
          (one) => !one.includes('--dry-run') && patterns.some((pattern) => pattern.test(one)),
        );
        if (deletes && !isCopied) return true;
        // A pipeline has the exit code of its last command.
        isCopied ||= COPIES.test(commands.at(-1) ?? '');
      }
      return false;
    });
}

function unguardedCommands({ blocks, path, spans }: Page): string[] {
  const typed = blocks.flatMap(({ language, lines }) => {
    if (language === 'console')
      return lines.flatMap((line) => /^\s*[\w-]*[#$] (.*)/.exec(line)?.[1] ?? []);
    return language === 'sh' ? lines : [];
  });
  // The reference's prose describes commands instead of advising them.
  const advised = path.startsWith('docs/reference/') ? [] : spans;
  return [
    ...typed.filter((line) => isUnguarded(line, DELETES_IN_BLOCKS)),
    ...advised.filter((span) => isUnguarded(span, DELETES)),
  ];
}

test('a deletion is found unless a failed copy would skip it', () => {
  const count = (script: string) =>
    unguardedCommands(parsePage('', `\`\`\`sh\n${script}\n\`\`\``)).length;
  const [copy, remove] = ['swarmctl volume export a -o a.tar', 'swarmctl volume rm a'];
  for (const joint of ['\n', '; ', ' || ', ' | cat && '])
    assert.equal(count(copy + joint + remove), 1, joint);
  for (const script of [
    `${remove} && ${copy}`,
    "ssh old 'cd /srv && rm -rf a'",
    'docker compose down -v',
  ])
    assert.equal(count(script), 1, script);
  assert.equal(count(`${copy} && ${remove}`), 0);
});

test('no page deletes data without a complete copy', () => {
  const manual = pages.filter(({ path }) => /^(README|docs\/(guides|reference)\/)/.test(path));
  assert.deepEqual(
    manual.flatMap((page) => unguardedCommands(page).map((line) => `${page.path}: ${line}`)),
    [],
  );
});
