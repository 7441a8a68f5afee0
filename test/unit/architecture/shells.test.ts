import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shellUses } from './shells.ts';

const spawn = `import { spawn } from 'node:child_process';`;

const CAUGHT = [
  `import { exec } from 'node:child_process';`,
  `import { execSync as run } from 'child_process';`,
  `import * as processes from 'node:child_process';`,
  `import processes from 'node:child_process';`,
  `const { exec } = await import('node:child_process');`,
  `const { exec } = require('child_process');`,
  `export * from 'node:child_process';`,
  `${spawn} spawn(command, { shell: true });`,
  `${spawn} spawn(command, { 'shell': '/bin/bash' });`,
  `${spawn} spawn(command, { shell });`,
  `${spawn} spawn('sh', ['-c', text]);`,
  `${spawn} spawn('/bin/sh', ['-c', \`rm \${name}\`]);`,
  `${spawn} spawn('bash', ['-c', 'rm ' + name]);`,
  `${spawn} spawn('bash', ['--norc', '-c', text]);`,
  `${spawn} spawn('/bin/sh', []).stdin.write(line);`,
  `${spawn} spawn('env', ['sh', '-c', text]);`,
  `${spawn} spawn('sh', args);`,
  `${spawn} const program = '/bin/sh'; spawn(program, ['-c', text]);`,
  `${spawn} spawn(isOld ? 'sh' : 'dash', ['-c', text]);`,
  `await programs.run(netns, ['sh'], script);`,
  `libc.func('int system(const char *command)');`,
];

const LET_THROUGH = [
  `${spawn} spawn('nft', ['-f', '-']).stdin.end(rules);`,
  `${spawn} spawn('cp', ['-a', from, to], { shell: false });`,
  `import { execFile, type ChildProcess } from 'node:child_process';`,
  `${spawn} spawn('sh', ['-c', 'exec "$0" "$@"', ...words]);`,
  `${spawn} spawn('bash', ['--norc', '-c', 'exec "$@"', ...words]);`,
  `await programs.run(netns, ['sh', '-c', 'ulimit -n 64; exec "$@"', 'limited', ...words]);`,
  `// exec of child_process, sh -c and { shell: true } are not used here\n${spawn}`,
  `/pattern/.exec(text); const scheduler: 'rr' | 'sh' = option === 'sh' ? a : b;`,
];

for (const text of CAUGHT) {
  test(`caught: ${text}`, () => assert.notDeepEqual(shellUses('worker/a.ts', text), []));
}

for (const text of LET_THROUGH) {
  test(`let through: ${text}`, () => assert.deepEqual(shellUses('worker/a.ts', text), []));
}

test('the line is told, and the shell of a container is its own', () => {
  const text = `\nconst probe = ['/bin/sh', '-c', test];`;
  assert.deepEqual(shellUses('worker/engine/a.ts', text), [
    '2: a shell is started without a constant script',
  ]);
  assert.deepEqual(shellUses('worker/engine/container/health/rules.ts', text), []);
});
