import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import {
  isTooOld,
  packagedPrograms,
  REQUIRED_PROGRAMS,
  type RequiredProgram,
} from '../../../../common/system/required-programs.ts';

test('the package and the reference have the minimum versions of the table', () => {
  const control = readFileSync('packaging/debian/control', 'utf8').replaceAll('>= 1:', '>= ');
  for (const { package: name, minimum, isOptional } of packagedPrograms()) {
    const relation = isOptional
      ? `Recommends:.* ${name},`
      : `Depends:.* ${name} \\(>= ${minimum}\\)`;
    assert.match(control, new RegExp(relation));
  }
  const rows = Object.entries<RequiredProgram>(REQUIRED_PROGRAMS).map(
    ([name, one]) =>
      `| \`${name}\` | ${one.minimum} | ${one.neededFor} |${one.package ? ` \`${one.package}\`` : ''} |`,
  );
  assert.ok(readFileSync('docs/reference/versions.md', 'utf8').includes(rows.join('\n')));
});

test("a version is read from a program's output or a package's name for it", () => {
  assert.ok(isTooOld('containerd', 'containerd github.com/containerd/containerd 1.5.9-0ubuntu3'));
  assert.ok(!isTooOld('containerd', 'containerd github.com/containerd/containerd/v2 v2.1.9 abc'));
  assert.ok(!isTooOld('containerd', '1.6.20~ds1-1+b1'));
  assert.ok(isTooOld('nft', 'nftables v0.9.3 (Topsy)'));
  assert.ok(!isTooOld('buildah', 'buildah version 1.23.1 (image-spec 1.0.1, runtime-spec 1.0.2)'));
  assert.ok(!isTooOld('runc', 'runc version unknown'));
});
