/** CPU time of `GET /tasks` for 30,000 tasks against 3,000, in one process. Arguments: [rounds] */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { apiWithTasks } from '../unit/swarmd/api/many-tasks.ts';
import { Api } from './support/api.ts';
import { type Figure, print } from './support/report.ts';

const ROUNDS = Number(process.argv[2] ?? 5);
const [SMALL, LARGE] = [3_000, 30_000];
const READS = {
  'the daemon': (api: Api) => api.drain('/tasks'),
  'with a client that parses it': (api: Api) => api.call('GET', '/tasks'),
};

const figures: Figure[] = [];
for (const [what, read] of Object.entries(READS)) {
  const rounds: [small: number, large: number][] = [];
  await measure(SMALL, read);
  for (let round = 0; round < ROUNDS; round++)
    rounds.push([await measure(SMALL, read), await measure(LARGE, read)]);
  figures.push(
    { what, unit: 'ms', better: 'lower', samples: rounds.map(([, large]) => large) },
    {
      what: `${what}, against ${SMALL}`,
      unit: 'ratio',
      better: 'lower',
      target: what === 'the daemon' ? '≤ 10' : undefined,
      samples: rounds.map(([small, large]) => large / small),
    },
  );
}
print(`Listing ${LARGE} tasks`, [{ name: 'swarm-ts', figures }]);

/** The mean over as many new clusters as hold `LARGE` tasks, so that both sizes pay for garbage collection. */
async function measure(count: number, read: (api: Api) => Promise<unknown>): Promise<number> {
  const directory = mkdtempSync(join(tmpdir(), 'swarm-task-list-'));
  const clusters = [];
  for (let at = 0; at < LARGE / count; at++) {
    const [{ app }, path] = [await apiWithTasks(count), join(directory, `${at}.sock`)];
    await app.listen({ path });
    clusters.push({ app, api: new Api(path) });
  }
  const before = process.cpuUsage();
  for (const { api } of clusters) await read(api);
  const { user, system } = process.cpuUsage(before);
  for (const { app, api } of clusters) {
    api.close();
    await app.close();
  }
  rmSync(directory, { recursive: true });
  return (user + system) / 1_000 / clusters.length;
}
