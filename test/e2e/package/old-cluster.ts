import { readFileSync } from 'node:fs';
import type { Release } from '../../compat/releases.ts';
import { lines } from '../lab.ts';
import { configure, createGreeters, inMachine, install, joinSwarm } from './installation.ts';
import type { Machine } from './machine.ts';
import { releasePackage } from './revision.ts';

/** Installs a release by hand, with an edited swarmd.yaml, and runs a published service. */
export async function formOldCluster(
  machines: readonly Machine[],
  managers: number,
  release: Release,
): Promise<void> {
  const deb = releasePackage(release);
  const [first, ...others] = machines as [Machine, ...Machine[]];
  await Promise.all(
    machines.map(async (machine) => {
      machine.write(inMachine(deb), readFileSync(deb));
      await install(machine, deb);
      await configure(machine);
    }),
  );
  await first.run('swarmctl', 'init');
  for (const [index, machine] of others.entries()) {
    await joinSwarm(machine, first, index + 1 < managers ? 'manager' : 'worker');
  }
  await createGreeters(first);
}

/** The version that each node reports, by hostname. */
export async function nodeVersions(manager: Machine): Promise<string[]> {
  const rows = await manager.run(
    'swarmctl',
    'node',
    'ls',
    '--format',
    '{{.Hostname}} {{.EngineVersion}}',
  );
  return lines(rows)
    .sort()
    .map((row) => row.split(' ')[1] ?? '');
}

/** Releases before 0.4.0 neither filter nor encrypt the data path, and do not report that. */
export async function clusterSpec(manager: Machine): Promise<unknown> {
  const info = JSON.parse(await manager.run('swarmctl', 'info', '--format', 'json'));
  return { DataPath: { Filter: 'report', Encryption: 'none' }, ...info.Swarm.Cluster.Spec };
}
