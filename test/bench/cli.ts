/**
 * CPU time and memory of short commands of `swarmctl`, `docker` and an empty Node.js process, against
 * an API that answers at once. Arguments: [rounds]
 */
import { FakeEngine } from '../unit/swarmctl/fake-engine.ts';
import { routes } from '../unit/swarmctl/swarm-fixture.ts';
import { alternate, type Side } from './support/alternate.ts';
import { fetchDocker } from './support/docker-engine.ts';
import { BASELINE, nodeOf, OURS, swarmctlOf, WITH_PEERS } from './support/programs.ts';
import { type Figure, print } from './support/report.ts';
import { usageOf } from './support/usage.ts';

const ROUNDS = Number(process.argv[2] ?? 21);
const API_VERSION = '1.45';
const COMMANDS = ['node ls', 'service ls', '--version'];
const TARGETS: Readonly<Record<string, string>> = { 'node ls': '≤ 3 × docker' };

const engine = await FakeEngine.start();
try {
  const services = { 'GET /services': { json: [] } };
  const plain = Object.entries({ ...routes, ...services });
  engine.serve({
    ...Object.fromEntries(plain),
    // `docker` asks for a version first, and names it in each path.
    'HEAD /_ping': { headers: { 'api-version': API_VERSION } },
    ...Object.fromEntries(
      plain.map(([route, answer]) => [route.replace(' ', ` /v${API_VERSION}`), answer]),
    ),
  });
  const sides = [
    side(OURS.name, swarmctlOf(OURS)),
    ...(WITH_PEERS ? [side('docker', [(await fetchDocker()).cli])] : []),
    ...(BASELINE ? [side(BASELINE.name, swarmctlOf(BASELINE))] : []),
    side('node -e 0', [nodeOf(OURS), '-e', '0', '--']),
  ];
  await alternate(sides, 1); // Fills the page cache.
  print('Short commands', await alternate(sides, ROUNDS));
} finally {
  await engine.stop();
}

function side(name: string, program: readonly string[]): Side {
  const round = async (): Promise<Figure[]> => {
    const figures: Figure[] = [];
    for (const command of COMMANDS) {
      const line = [...program, '-H', engine.host, ...command.split(' ')];
      const { cpuMs, peakMiB } = await usageOf(line);
      const [better, target] = ['lower' as const, TARGETS[command]];
      figures.push(
        { what: `${command}, CPU`, unit: 'ms', samples: [cpuMs], better, target },
        { what: `${command}, peak RSS`, unit: 'MiB', samples: [peakMiB], better },
      );
    }
    return figures;
  };
  return { name, round };
}
