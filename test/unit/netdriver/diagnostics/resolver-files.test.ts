import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  foreignNameserver,
  hostsFileAddress,
  resolverFilesIn,
} from '../../../../netdriver/diagnostics/resolver-files.ts';

test('the files count as the programs have them by now', () => {
  const dir = mkdtempSync(join(tmpdir(), 'names-'));
  const made = { hosts: '', resolvConf: 'nameserver 127.0.0.11\n' };
  try {
    writeFileSync(join(dir, 'hosts'), '192.0.2.9 db\n');
    assert.deepEqual(resolverFilesIn(dir, made), { ...made, hosts: '192.0.2.9 db\n' });
    assert.equal(resolverFilesIn(undefined, made), made);
  } finally {
    rmSync(dir, { recursive: true });
  }
});

test('/etc/hosts has the first word, for each family', () => {
  const hosts = '# 192.0.2.8 web\n192.0.2.9\tdb web # ours\n192.0.2.7 web\nfd00::9 web\n';
  assert.equal(hostsFileAddress(hosts, { name: 'web', family: 4 }), '192.0.2.9');
  assert.equal(hostsFileAddress(hosts, { name: 'web', family: 6 }), 'fd00::9');
  assert.equal(hostsFileAddress(hosts, { name: 'ours', family: 4 }), undefined);
});

test('another name server than that of the container is a stranger', () => {
  assert.equal(foreignNameserver('search x\nnameserver 127.0.0.11\n'), undefined);
  assert.equal(foreignNameserver('nameserver 192.0.2.9\nnameserver 127.0.0.11\n'), '192.0.2.9');
  assert.equal(foreignNameserver(''), 'none');
});
