import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  cgroupDirectory,
  cgroupParent,
  cgroupsPath,
  usesSystemd,
} from '../../../../worker/runtime/oci/cgroups-path.ts';
import { containerCgroups } from '../../../../worker/runtime/system/cgroup-stats.ts';

const pathOf = (parent: string, systemd = true) =>
  cgroupsPath(cgroupParent(parent, { systemd }), 'ID');

test('a slice as cgroup parent gets a scope below its ancestors', () => {
  assert.equal(pathOf('my-app.slice'), 'my-app.slice:swarm:ID');
  assert.ok(usesSystemd(pathOf('my-app.slice')));
  assert.equal(cgroupDirectory(pathOf('my-app.slice')), '/my.slice/my-app.slice/swarm-ID.scope');
  assert.equal(cgroupDirectory(pathOf('-.slice')), '/swarm-ID.scope');
  for (const bad of ['a--b.slice', '-a.slice', 'a-.slice', '.slice', 'a:b.slice', 'a b.slice']) {
    assert.throws(() => pathOf(bad), /is not a valid slice name/, bad);
  }
});

test('any other cgroup parent is a path, as is a slice without systemd', () => {
  const paths = [pathOf('a'), pathOf('/'), pathOf('/a.slice'), pathOf('a.slice', false)];
  assert.deepEqual(paths.map(cgroupDirectory), ['/a/ID', '/ID', '/a.slice/ID', '/a.slice/ID']);
  assert.ok(!paths.some(usesSystemd));
});

test("stats come from the container's cgroup when its init process is in a sub-group", () => {
  const groups = containerCgroups(
    '3:cpu,cpuacct:/swarm/ID/a/b\n0::/x.slice/swarm-ID.scope/init\n',
    'ID',
  );
  assert.deepEqual(Object.fromEntries(groups), {
    cpu: '/swarm/ID',
    cpuacct: '/swarm/ID',
    '': '/x.slice/swarm-ID.scope',
  });
});
