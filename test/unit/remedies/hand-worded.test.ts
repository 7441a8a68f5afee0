// Advice that bypasses common/remedies would be wrong for stacks, or lose data too early.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { SETTINGS } from '../../../common/remedies/settings.ts';
import { files } from '../docs/pages.ts';

/** Flags that other commands have too. */
const SHARED = /^--(timeout|network|publish|mount|constraint|image|mode)$/;

const DEFINES_FLAGS = /^swarmctl\/(commands|options|service\/spec)\//;

/** The files that may name a service's flags, and why. */
const EXEMPT: Readonly<Record<string, RegExp>> = {
  'the renderer': /^common\/remedies\//,
  'they define or parse the flags': DEFINES_FLAGS,
  'help and reference, about no service in particular':
    /^(swarmctl\/(cli\/help|command-table)|common\/limits)/,
  'commands for the docker CLI, or services that are not imported yet':
    /^(swarmctl\/cluster\/migrate\/|swarmd\/.*\/docker-update-order)/,
};

function linesWith(pattern: RegExp, isChecked: (path: string) => boolean): string[] {
  return files
    .filter((path) => path.endsWith('.ts') && isChecked(path))
    .flatMap((path) =>
      readFileSync(path, 'utf8')
        .split('\n')
        .filter((line) => !/^\s*(\/\/|\/?\*)/.test(line) && pattern.test(line))
        .map((line) => `${path}: ${line.trim()}`),
    );
}

test("only the renderer words a service's setting", () => {
  const flags = Object.values(SETTINGS)
    .map(({ flag }) => flag)
    .filter((flag) => !SHARED.test(flag));
  const pattern = new RegExp(
    [
      `(${flags.join('|')})\\b`,
      '--(update|health|restart|limit|reserve)-\\w',
      '--(publish|mount|network|env|secret|config)-(add|rm)',
      'service (scale|update (?!--force)[-$])',
      '(secret|config) rotate',
    ].join('|'),
  );
  const isChecked = (path: string) =>
    /^(common|manager|netdriver|swarmctl|swarmd|worker)\//.test(path) &&
    !Object.values(EXEMPT).some((exempt) => exempt.test(path));
  assert.deepEqual(linesWith(pattern, isChecked), []);
  const commands = /swarmctl service (update|scale) .*\$\{/;
  assert.deepEqual(
    linesWith(commands, (path) => DEFINES_FLAGS.test(path)),
    [],
  );
});

test('findings, alerts and task errors word no command that loses data', () => {
  const pattern =
    /swarmctl (volume (release|create|promote(?! --cancel))|node rm|backup restore(?!.* --as ))/;
  const isChecked = (path: string) => /^manager\/(health|model|workloads)\//.test(path);
  assert.deepEqual(linesWith(pattern, isChecked), []);
});
