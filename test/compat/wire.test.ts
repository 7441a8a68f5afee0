import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { tempDir } from '../support/cleanup.ts';
import { noHistory } from './checkout.ts';
import { LAST_RELEASE } from './releases.ts';

/** The violations of the `breaking` rules in buf.yaml, each as `RULE path:line message`. */
function violations(directory: string, against: string): string[] {
  const args = ['breaking', directory, '--against', against, '--error-format', 'json'];
  const { status, stdout, stderr } = spawnSync('node_modules/.bin/buf', args, { encoding: 'utf8' });
  assert.equal(status, stdout === '' ? 0 : 100, stderr);
  return (stdout.match(/.+/g) ?? [])
    .map((line) => JSON.parse(line))
    .map((found) => `${found.type} ${found.path}:${found.start_line} ${found.message}`);
}

const skip = noHistory(LAST_RELEASE.commit);

test('the protos are wire-compatible with the last release', { skip }, async (t) => {
  const release = await tempDir(t);
  const archive = execFileSync('git', ['archive', LAST_RELEASE.commit, 'buf.yaml', '*.proto']);
  execFileSync('tar', ['-x', '-C', release], { input: archive });
  assert.deepEqual(violations('.', release), []);
});

const RELEASED = `
  syntax = "proto3";
  package sample;
  message Task { reserved 9; string id = 1; uint64 slot = 2; Extra extra = 3; }
  message Extra {}
  enum State { NEW = 0; RUNNING = 1; }
  service Tasks { rpc Get(Task) returns (Task); }`;

async function sample(t: TestContext, proto: string): Promise<string> {
  const directory = await tempDir(t);
  mkdirSync(join(directory, 'proto'));
  copyFileSync('buf.yaml', join(directory, 'buf.yaml'));
  writeFileSync(join(directory, 'proto/sample.proto'), proto);
  return directory;
}

const CHANGES: readonly [name: string, from: RegExp, to: string, rule?: string][] = [
  ['deleting a field and reserving its number', /uint64 slot = 2;/, 'reserved 2;'],
  ['deleting a message', /Extra extra = 3; }\s+message Extra {}/, 'reserved 3; }'],
  ['renaming a field and keeping its JSON name', /slot = 2/, 'index = 2 [json_name = "slot"]'],
  ['deleting a field', /uint64 slot = 2;/, '', 'FIELD_NO_DELETE_UNLESS_NUMBER_RESERVED'],
  ['deleting an enum value', /RUNNING = 1;/, '', 'ENUM_VALUE_NO_DELETE_UNLESS_NUMBER_RESERVED'],
  ['reusing a number', /string id/, 'string hostname', 'FIELD_SAME_JSON_NAME'],
  ['reusing a reserved number', /reserved 9;/, 'bool done = 9;', 'RESERVED_MESSAGE_NO_DELETE'],
  ['changing a type', /uint64 slot/, 'string slot', 'FIELD_WIRE_COMPATIBLE_TYPE'],
  ['removing an RPC', /rpc Get.*;/, '', 'RPC_NO_DELETE'],
  ['removing a service', /service .*/, '', 'PACKAGE_SERVICE_NO_DELETE'],
];

for (const [name, from, to, rule] of CHANGES) {
  test(`${name} is ${rule ? 'rejected' : 'accepted'}`, async (t) => {
    assert.match(RELEASED, from);
    const found = violations(
      await sample(t, RELEASED.replace(from, to)),
      await sample(t, RELEASED),
    );
    assert.deepEqual(
      found.map((line) => line.split(' ')[0]),
      rule ? [rule] : [],
    );
  });
}
