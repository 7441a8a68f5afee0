import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { converges, image, Lab, noLab } from './lab.ts';

test('a running daemon survives the replacement of its files', { skip: noLab }, async (t) => {
  const checkout = mkdtempSync('/var/tmp/swarm-programs-');
  const programs = join(checkout, 'dist/programs');
  cpSync('dist/programs', programs, { recursive: true });
  const started = Lab.up({ managers: 1, workers: 0, checkout });
  t.after(async () => {
    await (await started).down();
  });
  t.after(() => rmSync(checkout, { recursive: true }));
  const lab = await started;
  const { manager } = lab;
  const swarmctl = (line: string) => lab.exec(manager, 'swarmctl', ...line.split(' '));
  const pid = readFileSync(lab.file(manager, 'run/swarm/swarmd.pid'), 'utf8').trim();
  const installOtherDaemon = () => writeFileSync(join(programs, 'swarmd.mjs'), 'process.exit(7)');

  // cp truncates each file in place, also the native addons. The first pull then imports the HTTP client.
  execFileSync('cp', ['-r', 'dist/programs/.', programs]);
  installOtherDaemon();
  await swarmctl(`service create --name web --publish 8080:80 ${image('whoami')}`);
  await converges(() => lab.http(manager, 8080));

  // dpkg and tar unlink the old files. The dashboard's server is imported on first use.
  rmSync(programs, { recursive: true });
  cpSync('dist/programs', programs, { recursive: true });
  installOtherDaemon();
  const socketPath = lab.file(manager, 'run/swarm/swarmd.sock');
  const login = request({ socketPath, method: 'POST', path: '/dashboard/logins' }).end();
  const [response] = await once(login, 'response');
  assert.match(String(await once(response, 'data')), /"Code":"\S+"/);
  login.destroy();
  await swarmctl('service scale web=2');
  await lab.exec(manager, 'kill', '-0', pid);
});
