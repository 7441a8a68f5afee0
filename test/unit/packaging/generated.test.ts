import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { chmod, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { defaultConfig, PAGE } from '../../../packaging/default-config.ts';
import { ConfigFile } from '../../../swarmd/options/config-file.ts';
import { daemonOptions } from '../../../swarmd/options/options.ts';
import { tempDir } from '../../support/cleanup.ts';

test('packaging/swarmd.yaml is up to date (npm run build -- docs)', () => {
  assert.equal(readFileSync(PAGE, 'utf8'), defaultConfig());
});

test('its examples are accepted', () => {
  const text = defaultConfig().replace(/^#(?=[\w-]+: )/gm, '');
  const found = new ConfigFile({ path: PAGE, text }).read(daemonOptions);
  assert.equal(found.size, daemonOptions.length);
});

/** What a script of `packaging` prints. */
function printed(script: string, argument: string): string {
  const args = ['--import', 'tsx', `packaging/${script}.ts`, argument];
  const { stdout, stderr, status } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  assert.deepEqual({ stderr, status }, { stderr: '', status: 0 });
  return stdout;
}

test('completion knows commands, flags, and the names that a swarm has now', async (t) => {
  const dir = await tempDir(t);
  const script = join(dir, 'completion.sh');
  await writeFile(script, `${shellPart(printed('completion', 'bash'))}\n_swarmctl_choices "$@"\n`);
  const swarmctl = join(dir, 'swarmctl');
  // The second name is not for a command line.
  await writeFile(swarmctl, '#!/bin/sh\necho "$1-1"\necho "\\$(reboot)"\n');
  await chmod(swarmctl, 0o755);
  const choices = (current: string, ...words: string[]) => {
    const env = { PATH: `${dir}:${process.env['PATH']}` };
    const { stdout } = spawnSync('sh', [script, current, ...words], { env, encoding: 'utf8' });
    return stdout.split('\n').map((line) => line.split('\t')[0]);
  };
  assert.ok(choices('').includes('service'));
  assert.deepEqual(choices('', 'node', 'inspect'), ['node-1', '']);
  assert.ok(choices('-', 'node', 'ls').includes('--filter'));
  assert.deepEqual(choices('', 'node', 'ls', '--filter'), ['']);
  assert.deepEqual(choices('', 'network', 'connect', 'net'), ['ps-1', '']);
});

/** Without what only bash understands. */
function shellPart(completion: string): string {
  return completion.slice(0, completion.indexOf('\n_swarmctl() {'));
}

test('the manual has every option of the daemon, and every command', () => {
  const daemon = printed('manual', 'swarmd').replaceAll('\\-', '-');
  const file = printed('manual', 'swarmd.yaml').replaceAll('\\-', '-');
  for (const { key } of daemonOptions) {
    assert.ok(daemon.includes(`--${key} `), key);
    assert.ok(file.includes(`\n.B ${key}: `), key);
  }
  assert.match(printed('manual', 'swarmctl'), /^\.SS service create /m);
});
