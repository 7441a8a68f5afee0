/**
 * The dashboard of a large swarm in headless Chromium: the time from opening a login link to the findings,
 * and to the complete overview. It is compared with listing the same objects through the API.
 *
 *   npm run bench -- dashboard [-- SERVICES TASKS]
 */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Api } from './support/api.ts';
import { LAB_NAME, Lab } from './support/lab.ts';
import { findProcess } from './support/processes.ts';
import { type Figure, median, print } from './support/report.ts';
import { timeUntil } from './support/swarm.ts';

// After `support/lab.ts` has named the lab.
const { launch } = await import('../e2e/dashboard/browser.ts');
const { Tunnel } = await import('../e2e/dashboard/tunnel.ts');

const SERVICES = Number(process.argv[2] ?? 1_000);
const TASKS = Number(process.argv[3] ?? 10_000);
const FILL = fileURLToPath(new URL('./support/fill.ts', import.meta.url));
/** Nodes, networks, secrets and configs are 1.5% of what `fill.ts` makes. */
const OBJECTS = Math.ceil((SERVICES + TASKS) / 0.985);
const ROUNDS = 5;

const lab = await Lab.up({ managers: 1, workers: 0, registry: false });
const api = new Api(lab.socket(lab.manager).replace('unix://', ''));
const browser = await launch();
try {
  await fill();
  const rounds: Round[] = [];
  for (let i = 0; i < ROUNDS; i++) rounds.push(await measure());
  const figure = (what: string, key: keyof Round, target?: string): Figure => ({
    what,
    unit: 's',
    samples: rounds.map((round) => round[key] / 1000),
    better: 'lower',
    ...(target ? { target } : {}),
  });
  const overview = figure('link opened to the complete overview', 'overview', '≤ 2');
  const lists = figure('GET /services and /tasks', 'lists');
  const figures = [figure('link opened to the findings', 'findings', '≤ 2'), overview, lists];
  print(`${SERVICES} services, ${TASKS} tasks`, [{ name: 'swarm-ts', figures }]);
  console.log(`overview / lists: ${(median(overview.samples) / median(lists.samples)).toFixed(2)}`);
} finally {
  api.close();
  await browser.close();
  await lab.down();
}

interface Round {
  readonly findings: number;
  readonly overview: number;
  readonly lists: number;
}

async function fill(): Promise<void> {
  const cgroup = `/${LAB_NAME}-lab/${lab.manager}`;
  const pid = findProcess(
    'swarmd',
    ([program = '', ...args]) =>
      program.endsWith('node') && args.includes(cgroup) && args.includes('--state-dir'),
  );
  const isServing = () =>
    api.send('GET', '/nodes', { timeoutMs: 1_000 }).then(
      ({ status }) => status === 200,
      () => false,
    );
  process.kill(pid, 'SIGKILL');
  await timeUntil('the daemon is gone', async () => !(await isServing()));
  const args = [
    '--import',
    'tsx',
    FILL,
    lab.stateFile(lab.manager, ''),
    `${OBJECTS}`,
    `${SERVICES}`,
  ];
  console.log((await promisify(execFile)(process.execPath, args)).stdout);
  await lab.verb('restart', lab.manager);
  await timeUntil('the manager serves', isServing);
}

/** With an empty browser cache. The page's clock starts with the navigation. */
async function measure(): Promise<Round> {
  const tunnel = await Tunnel.open(lab, 'admin');
  const context = await browser.createBrowserContext();
  try {
    const page = await context.newPage();
    const shownAt = async (selector: string) => {
      const condition = `document.querySelector('${selector}') && performance.now()`;
      return Number(await (await page.waitForFunction(condition)).jsonValue());
    };
    await page.goto(tunnel.link.href);
    const [findings, overview] = await Promise.all([shownAt('main h1'), shownAt('.tiles')]);
    const start = performance.now();
    await api.drain('/services');
    await api.drain('/tasks');
    return { findings, overview, lists: performance.now() - start };
  } finally {
    await context.close();
    tunnel.close();
  }
}
