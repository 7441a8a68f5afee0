/**
 * What a short command takes, of `swarmctl`, `docker` and a Node.js that does nothing: CPU time, which
 * other programs on the machine change little, and memory. They ask an API that answers at once.
 * SWARMCTL=<command> measures another one than the build in `dist`.
 */
import { FakeEngine } from '../swarmctl/fake-engine.ts';
import { routes } from '../swarmctl/swarm-fixture.ts';
import { type Figure, print } from './support/report.ts';
import { run } from './support/shell.ts';
import type { Usage } from './support/usage.ts';

const RUNS = process.argv[2] ?? '10';
const SWARMCTL = process.env['SWARMCTL']?.split(' ') ?? [process.execPath, 'dist/swarmctl/main.js'];
const API_VERSION = '1.50';
const COMMANDS = ['node ls', 'service ls', '--version'];
const TARGETS: Readonly<Record<string, string>> = { 'node ls': '≤ 3 × docker, ≤ 50 MiB' };
const USAGE = new URL('./support/usage.ts', import.meta.url).pathname;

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
  print('Short commands', [
    { name: 'swarmctl', figures: await measure(SWARMCTL) },
    { name: 'docker', figures: await measure(['docker']) },
    { name: 'node -e 0', figures: await measure([process.execPath, '-e', '0', '--']) },
  ]);
} finally {
  await engine.stop();
}

async function measure(program: readonly string[]): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const command of COMMANDS) {
    const line = [...program, '-H', engine.host, ...command.split(' ')];
    const output = await run(process.execPath, '--import', 'tsx', USAGE, RUNS, ...line);
    const { cpuMs, peakMiB } = JSON.parse(output) as Usage;
    const target = TARGETS[command] === undefined ? {} : { target: TARGETS[command] };
    figures.push(
      { what: command, unit: 'ms', samples: cpuMs, better: 'lower', ...target },
      { what: `${command}, most memory`, unit: 'MiB', samples: [peakMiB], better: 'lower' },
    );
  }
  return figures;
}
