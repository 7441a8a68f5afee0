/**
 * A web server's static volume moves between two workers: how long a client sees it down, against how
 * long the copy takes. Arguments: MiB (default 1024) and files (default 20,000).
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { hasMoveEnded, type VolumeMoveObject } from '../../common/api/data/volume-move.ts';
import { RACY_MS } from '../../worker/engine/data/transfer/send/file-stamp.ts';
import { Api } from './support/api.ts';
import { image, Lab } from './support/lab.ts';
import { type Figure, print } from './support/report.ts';
import { timeUntil } from './support/swarm.ts';

const MIB = Number(process.argv[2] ?? 1_024);
const FILES = Number(process.argv[3] ?? 20_000);
const FILES_PER_DIRECTORY = 200;
const PROBE = fileURLToPath(new URL('support/outage-probe.ts', import.meta.url));

const lab = await Lab.up({ workers: 2 });
try {
  const title = `Move of a static volume: ${MIB} MiB in ${FILES} files`;
  print(title, [{ name: 'swarm-ts', figures: await measure() }]);
} finally {
  await lab.down();
}

async function measure(): Promise<Figure[]> {
  const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
  const flags =
    '--name web -p 8080:80 --mount src=data,dst=/data --constraint node.role==worker --stop-signal KILL';
  await swarmctl(
    'service',
    'create',
    ...flags.split(' '),
    image('busybox'),
    'httpd',
    '-f',
    '-h',
    '/data',
  );
  const from = await swarmctl('service', 'ps', 'web', '--format', '{{.Node}}');
  const to = lab.hosts.find((host) => host !== from && host !== lab.manager) ?? '';
  fill(lab.stateFile(from, 'volumes/data/_data'));
  await lab.exec(from, 'sync');
  // Files as new as these would not count as static.
  await sleep(RACY_MS);

  const url = `http://${lab.address(lab.manager)}:8080/index.html`;
  const probe = lab.talkAsClient('node', '--import', 'tsx', PROBE, url);
  await probe.says(/ready/);
  const id = await swarmctl('volume', 'move', 'data', '--to', to, '--detach');
  const api = new Api(lab.socket(lab.manager).replace('unix://', ''));
  const move = () => api.call<VolumeMoveObject>('GET', `/volume-moves/${id}`);
  await timeUntil('the move ends', async () => hasMoveEnded(await move()), {
    pollMs: 250,
    deadlineMs: 3_600_000,
  });
  const { CreatedAt, Error: reason, Phase } = await move();
  api.close();
  assert.equal(Phase, 'completed', reason);
  probe.end();
  await probe.says(/outage \d+ \d+\n/);
  const [start = 0, downMs = 0] =
    /outage (\d+) (\d+)/.exec(probe.output)?.slice(1).map(Number) ?? [];
  const copyMs = start - Date.parse(CreatedAt);
  const better = 'lower';
  return [
    { what: 'copy, until the service stops', unit: 'ms', samples: [copyMs], better },
    { what: 'downtime seen by a client', unit: 'ms', samples: [downMs], better },
    { what: 'downtime / copy', unit: 'ratio', samples: [downMs / copyMs], better, target: '< 0.2' },
  ];
}

function fill(root: string): void {
  writeFileSync(join(root, 'index.html'), 'served\n');
  const bytes = Math.ceil((MIB * 1024 * 1024) / FILES);
  for (let i = 0; i < FILES; i++) {
    const dir = join(root, `${Math.floor(i / FILES_PER_DIRECTORY)}`);
    if (i % FILES_PER_DIRECTORY === 0) mkdirSync(dir);
    writeFileSync(join(dir, `${i}`), randomBytes(bytes));
  }
}
