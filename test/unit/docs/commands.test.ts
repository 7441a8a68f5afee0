import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { commandProblems, lineProblems, NPM_SCRIPTS } from './command-problems.ts';
import { files, pages, parsePage } from './pages.ts';
import { quotedCommands } from './shell-commands.ts';

const block = (text: string, language = 'sh'): string => `\`\`\`${language}\n${text}\n\`\`\``;

const MISTAKES: readonly (readonly [markdown: string, error: RegExp])[] = [
  ['`swarmctl service crate web`', /unknown command 'crate'/],
  ['`swarmctl run -itz busybox`', /unknown option '-z'/],
  ['`swarmd --state /x`', /unknown option '--state'/],
  ['`system df -z`', /unknown option '-z'/],
  ['`service update --bad --image`', /unknown option '--bad'/],
  ['`user create --bad`', /unknown option '--bad'/],
  ['`npm run nothing`', /no script nothing/],
  ['`npm run check -- nothing`', /no check nothing/],
  ['`./cluster.sh explode manager`', /no verb explode/],
  [block('swarmctl service rm'), /missing required argument/],
  [block('swarmctl service update a b'), /too many arguments/],
  [block('swarmctl service create --publish 80:http nginx'), /--publish.* is invalid/],
  [block('swarmd --balancer random'), /--balancer.* is invalid/],
  [block('swarmctl service create \\\n  --bad nginx'), /unknown option '--bad'/],
  [block('echo a | sudo A=b swarmctl -H ssh://m info --bad > b'), /unknown option '--bad'/],
  [block('./cluster.sh exec manager swarmctl ca --bad'), /unknown option '--bad'/],
  [block("ssh m 'true && /usr/bin/swarmctl ca --bad'"), /unknown option '--bad'/],
  [block('echo "$(swarmctl ca --bad)"'), /unknown option '--bad'/],
  [block('# swarmctl ca --bad', 'console'), /unknown option '--bad'/],
  [block('Next: Run "swarmctl ca --bad".', 'text'), /unknown option '--bad'/],
  [block('swarmctl service rm').replace(/^/gm, '   '), /missing required argument/],
];

/** Sentences, version lines, computed commands and addresses, and the internal `swarmd relay`. */
const NOT_A_HINT = /^swarmd (does|could|relay) |^swarm\w+ (version |volume |-H )?\$\{/;

test('a wrong command is found wherever a page has it', async () => {
  for (const [markdown, error] of MISTAKES) {
    assert.match((await commandProblems(parsePage('', markdown))).join(), error, markdown);
  }
});

for (const page of pages) {
  test(`${page.path}: its commands parse`, async () => {
    assert.deepEqual(await commandProblems(page), []);
  });
}

test('commands that errors and hints name parse', async () => {
  const product = /^(common|manager|netdriver|swarmctl|swarmd|worker)\/.*\.ts$/;
  const named = files
    .filter((path) => product.test(path))
    .flatMap((path) => quotedCommands(readFileSync(path, 'utf8')));
  assert.ok(named.length > 10, 'there are some');
  const problems: string[] = [];
  for (const line of new Set(named)) {
    if (NOT_A_HINT.test(line)) continue;
    const found = await lineProblems(
      line
        .replace(/\$\{revision\}/, '1')
        .replace(/\$\{[^}]*\}?/g, 'VALUE')
        .replace(/ ….*/, ''),
      'mention',
    );
    problems.push(...found.map((problem) => `${line}: ${problem}`));
  }
  assert.deepEqual(problems, []);
});

test('files that scripts start are there', () => {
  const scripts = [...Object.values(NPM_SCRIPTS), readFileSync('test/check.sh', 'utf8')];
  const started = scripts.flatMap((script) =>
    Array.from(script.matchAll(/(?:dist\/)?(test\/[\w/-]+)\.[jt]s\b/g), ([, path]) => `${path}.ts`),
  );
  assert.deepEqual(
    started.filter((path) => !existsSync(path)),
    [],
  );
});
