import { spacedBinarySize } from '../../../common/formats/units.ts';
import { containerCounts } from '../../api/convert/cluster/system.ts';
import type { Candidate } from '../candidates.ts';
import { active, reserved } from '../placement/placement.ts';

/** The fields of GET /info that are aggregated over all nodes. */
export function clusterInfo(reports: readonly Candidate[]) {
  const containers = reports.flatMap(({ facts }) => facts?.containers ?? []);
  const images = reports.flatMap(({ facts }) => facts?.images.map(({ id }) => id) ?? []);
  return {
    ...containerCounts(containers.map(({ status }) => status)),
    Images: new Set(images).size,
    NCPU: reports.reduce((sum, { node }) => sum + node.cpus, 0),
    MemTotal: reports.reduce((sum, { node }) => sum + node.memory, 0),
    SystemStatus: [['Nodes', String(reports.length)], ...reports.flatMap(nodeBlock)],
  };
}

/** A node's `SystemStatus` lines, in the format of classic Swarm. */
function nodeBlock({ node, facts, error }: Candidate): [string, string][] {
  const labels = Object.entries({ ...facts?.system, ...node.labels });
  const line = (name: string, value: string): [string, string] => [` └ ${name}`, value];
  const head: [string, string][] = [
    [node.name, node.ip],
    line('ID', node.id),
    line('Status', facts ? 'Healthy' : 'Unhealthy'),
  ];
  if (!facts) return [...head, line('Error', error ?? '(none)')];
  const counted = reserved(active(facts));
  const counts = containerCounts(facts.containers.map(({ status }) => status));
  return [
    ...head,
    line(
      'Containers',
      `${counts.Containers} (${counts.ContainersRunning} Running, ${counts.ContainersPaused} Paused, ${counts.ContainersStopped} Stopped)`,
    ),
    line('Reserved CPUs', `${round(counted.cpus)} / ${node.cpus}`),
    line(
      'Reserved Memory',
      `${spacedBinarySize(counted.memory)} / ${spacedBinarySize(node.memory)}`,
    ),
    line('Labels', labels.map(([key, value]) => `${key}=${value}`).join(', ')),
    ...(node.availability === 'active' ? [] : [line('Availability', node.availability)]),
    line('ServerVersion', node.system.engineVersion),
  ];
}

const round = (value: number): number => Math.round(value * 100) / 100;
