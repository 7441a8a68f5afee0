import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { unloadDefaultProfile } from '../../../../worker/runtime/apparmor.ts';
import { defaultAppArmorText } from '../../../../worker/runtime/oci/apparmor-default.ts';
import { defaultSeccompProfile } from '../../../../worker/runtime/oci/seccomp-default.ts';
import { tempDir } from '../../../support/cleanup.ts';

test('the default profile is taken away from a kernel that has it', async (t) => {
  const kernel = await tempDir(t);
  const removed = join(kernel, '.remove');
  await unloadDefaultProfile(kernel);
  writeFileSync(join(kernel, 'profiles'), 'swarm-default-of-others (enforce)\n');
  await unloadDefaultProfile(kernel);
  assert.equal(existsSync(removed), false);
  writeFileSync(join(kernel, 'profiles'), 'docker-default (enforce)\nswarm-default (enforce)\n');
  await unloadDefaultProfile(kernel);
  assert.equal(readFileSync(removed, 'utf8'), 'swarm-default');
});

test('AppArmor denies the address families that seccomp cannot deny to socketcall', () => {
  // From <linux/socket.h>.
  const families: Record<string, number> = {
    ax25: 3,
    ipx: 4,
    appletalk: 5,
    netrom: 6,
    rose: 11,
    econet: 19,
    atmsvc: 20,
    irda: 23,
    wanpipe: 25,
    isdn: 34,
    caif: 37,
    alg: 38,
    vsock: 40,
  };
  const decnet = 12; // AppArmor has no name for it.
  const denied = [...defaultAppArmorText([]).matchAll(/^deny network (\w+),$/gm)].map(
    ([, name]) => families[name!]!,
  );
  const allowed = defaultSeccompProfile()
    .syscalls.filter(({ names }) => names.includes('socket'))
    .map(({ args }) => args![0]!.value);
  assert.deepEqual(
    [...denied, ...allowed, decnet].sort((a, b) => a - b),
    [...Array(46).keys()],
  );
});
