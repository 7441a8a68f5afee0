/**
 * What one change costs a node among 10,000 services and among 100, from the gossip entry to the applied rule.
 * Each size is a process with the real driver on the real kernel; only gossip's transport is left out. A service
 * has two remote tasks on a dual-stack overlay, and a published port. Needs root.
 *
 *   --rounds 5  --services 10000  --port-step 1 (2: no two ports merge into a range, so each has a socket)
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { extname } from 'node:path';
import { parseArgs } from 'node:util';
import { alternate } from './support/alternate.ts';
import type { Change, Cost } from './support/changing-node.ts';
import { type Figure, print } from './support/report.ts';

const SMALL = 100;
/** In this order, each round ends as it began. */
const CHANGES: readonly Change[] = [
  'backend added',
  'backend drained',
  'backend removed',
  'service added',
  'service removed',
  'service with a published port added',
  'service with a published port removed',
  'node appears',
  'node leaves',
  'node with 10 tasks dies',
  'node with 10 tasks returns',
  'node with 10 tasks moves',
  'local task attaches',
  'local task detaches',
];

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    services: { type: 'string', default: '10000' },
    'port-step': { type: 'string', default: '1' },
  },
});

function answerOf<T>(child: ChildProcess): Promise<T> {
  return new Promise((resolve, reject) => {
    const fail = () => reject(new Error('a node failed'));
    child.once('exit', fail).once('message', (answer) => {
      child.off('exit', fail);
      resolve(answer as T);
    });
  });
}

function measure(child: ChildProcess, change: Change): Promise<Cost> {
  child.send(change);
  return answerOf(child);
}

function figure(what: string, value: number, target?: string): Figure {
  return { what, unit: 'ms', samples: [value], better: 'lower', target };
}

async function small(child: ChildProcess): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const change of CHANGES) {
    const { cpuMs, wallMs } = await measure(child, change);
    figures.push(
      figure(`${change}: CPU`, cpuMs, '≤ 3 ×'),
      figure(`${change}: wall`, wallMs, '≤ 3 ×'),
    );
  }
  return figures;
}

async function large(child: ChildProcess, change: Change): Promise<Figure[]> {
  const { cpuMs, longestStallMs } = await measure(child, change);
  return [
    figure(`${change}: CPU`, cpuMs),
    figure(`${change}: longest stall`, longestStallMs, '≤ 50'),
  ];
}

const program = new URL(`support/changing-node${extname(import.meta.url)}`, import.meta.url);
const nodes = [Number(values.services), SMALL].map((count) => ({
  name: `${count.toLocaleString('en')} services`,
  child: fork(program, [`${count}`, values['port-step']]),
}));
const compare = (rounds: number, round: (child: ChildProcess) => Promise<Figure[]>) =>
  alternate(
    nodes.map(({ name, child }) => ({ name, round: () => round(child) })),
    rounds,
  );
try {
  await Promise.all(nodes.map(({ child }) => answerOf(child)));
  print('Start', await compare(1, (child) => large(child, 'all services arrive')));
  print('One change', await compare(Number(values.rounds), small));
  const checks = async (child: ChildProcess) => [
    ...(await large(child, 'drift is repaired')),
    ...(await large(child, 'full comparison')),
  ];
  print('Drift checks', await compare(1, checks));
} finally {
  const running = nodes.map(({ child }) => child).filter(({ connected }) => connected);
  for (const child of running) child.disconnect();
  await Promise.all(running.map((child) => once(child, 'exit')));
}
