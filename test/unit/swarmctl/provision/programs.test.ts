import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Facts } from '../../../../swarmctl/cluster/provision/facts/facts.ts';
import { gatherPrograms } from '../../../../swarmctl/cluster/provision/facts/programs.ts';
import { planCluster } from '../../../../swarmctl/cluster/provision/plan/plan.ts';
import { fresh, installed } from './machines.ts';

/** The problems of a machine that has these programs, and these candidates in apt. */
async function problems(
  programs: string[],
  candidates: Record<string, string>,
  machine: Facts = fresh(1),
): Promise<string[]> {
  const policy = Object.entries(candidates).map(
    ([name, version]) => `${name}:\n  Installed: (none)\n  Candidate: ${version}\n  Version table:`,
  );
  const run = async (script: string) =>
    (script.includes('apt-cache') ? policy : programs).join('\n');
  const machines = [{ ...machine, programs: await gatherPrograms({ run }) }];
  const plan = planCluster({ machines, peers: [], cluster: undefined }, {});
  return plan.problems.map(({ severity, text, remedy }) => `${severity}: ${text}. ${remedy}`);
}

test('programs that apt will install or upgrade are no problem, nor are missing lists', async () => {
  const old = ['containerd /usr/bin/containerd containerd github.com/containerd/containerd 1.5.9'];
  const candidates = { containerd: '1.7.24-0ubuntu1~22.04.2', conntrack: '1:1.4.6-2build2' };
  assert.deepEqual(await problems(old, { ...candidates, buildah: '1.23.1+ds1-2' }), []);
  assert.deepEqual(await problems([], { runc: '(none)' }), []);
});

test("apt's candidate being too old is an error, or a warning for buildah", async () => {
  const [containerd, buildah] = await problems([], { containerd: '1.5.9-0', buildah: '1.19.6' });
  assert.match(
    containerd ?? '',
    /^error: containers need containerd 1\.6 or later, but apt offers only 1\.5\.9\. .*apt-get update/,
  );
  assert.match(buildah ?? '', /^warning: builds need buildah 1\.23 or later/);
});

test('an old copy that hides the packaged program is an error', async () => {
  const old = ['runc /usr/local/sbin/runc runc version 1.0.0-rc93'];
  assert.match(
    (await problems(old, { runc: '1.1.5' })).join(),
    /^error: .* but \/usr\/local\/sbin\/runc is 1\.0\.0\. Upgrade or remove it/,
  );
});

test('where swarm-ts is installed already, nothing would upgrade an old program', async () => {
  const old = ['haproxy /usr/sbin/haproxy HA-Proxy version 2.2.9'];
  const found = await problems(old, { haproxy: '2.6.12-1' }, installed(fresh(1)));
  assert.match(found.join(), /routes need haproxy 2\.4 .* Run `apt-get install haproxy`/);
});
