import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Command, isSameCommand } from '../../../../common/workloads/same-command.ts';

/** `ENTRYPOINT | ARGS`. The rest of the text after `sh -c` is one argument. */
function command(text: string): Command {
  const words = (part = '') => {
    const [head = '', script] = part.trim().split(/(?<=sh -c) /);
    return [...head.split(' ').filter(Boolean), ...(script ? [script] : [])];
  };
  const [entrypoint, args] = text.split('|');
  return { entrypoint: words(entrypoint), args: words(args) };
}

const POSTGRES = 'docker-entrypoint.sh | postgres';
const PAIRS: readonly (readonly [string, string, boolean])[] = [
  ['|', '|', true],
  [POSTGRES, '/usr/local/bin/docker-entrypoint.sh postgres |', true],
  [POSTGRES, '/usr/lib/postgresql/17/bin/postgres |', true],
  [POSTGRES, 'docker-entrypoint.sh | postgres -c fsync=off', true],
  [POSTGRES, 'docker-entrypoint.sh | -c fsync=off', true],
  [POSTGRES, 'docker-entrypoint.sh | sh -c exec gosu postgres postgres -p 5433', true],
  ['/start.sh | serve', 'serve |', true],
  ['| sh -c ./app serve', '| app serve', true],
  [POSTGRES, 'docker-entrypoint.sh | psql -h db', false],
  [POSTGRES, 'docker-entrypoint.sh | postgres --version', false],
  [POSTGRES, 'docker-entrypoint.sh | sh', false],
  ['|', '| psql', false],
  ['| python manage.py runserver', '| python manage.py migrate', false],
  ['/app |', '/app | --migrate', false],
  ['/entrypoint.sh |', '/entrypoint.sh | migrate', false],
  ['| sh -c migrate && exec serve', '| migrate', false],
  ['| sh -c a; b', '| sh', false],
];

for (const [a, b, isSame] of PAIRS) {
  test(`"${a}" and "${b}" are ${isSame ? 'the same command' : 'different commands'}`, () => {
    assert.equal(isSameCommand(command(a), command(b)), isSame);
    assert.equal(isSameCommand(command(b), command(a)), isSame);
  });
}
