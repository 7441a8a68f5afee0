import assert from 'node:assert/strict';
import { once } from 'node:events';
import { LAB_NAME, mustSucceed, run } from './lab.ts';
import { type BareHosts, bareHosts } from './package/bare-hosts.ts';
import type { Laptop } from './package/laptop.ts';
import type { Machine } from './package/machine.ts';
import { quickRelease } from './package/quick-release.ts';

export const PASSWORD = 'correct horse $1';

/** Bare hosts, and a laptop with the checkout's client and a release. */
export async function provisioningLab(count: number): Promise<BareHosts> {
  const release = quickRelease();
  const hosts = await bareHosts(count);
  hosts.laptop.useCheckoutClient();
  hosts.laptop.env['SWARM_RELEASE'] = release;
  return hosts;
}

/** Runs `swarmctl cluster WORDS`, expects the exit code, and returns all output. */
export async function cluster(laptop: Laptop, words: string, expected = 0): Promise<string> {
  const { code, stdout, stderr } = await laptop.tryRun('swarmctl', 'cluster', ...words.split(' '));
  assert.equal(code, expected, stdout + stderr);
  return stdout + stderr;
}

/** Runs a command in the background. `printed` waits for output after its previous match. */
export function start(laptop: Laptop, command: readonly string[]) {
  const child = laptop.spawn(command);
  let output = '';
  let position = 0;
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (chunk) => {
      output += chunk;
      child.emit('output');
    });
  }
  const ended = once(child, 'close').then(([code]) => ({ code, output }));
  const printed = async (pattern: RegExp): Promise<void> => {
    for (;;) {
      const match = pattern.exec(output.slice(position));
      if (match) {
        position += match.index + match[0].length;
        return;
      }
      const event = await Promise.race([once(child, 'output'), ended]);
      assert.ok(Array.isArray(event), `ended without ${pattern}:\n${output}`);
    }
  };
  return { child, ended, printed };
}

/** Runs one of the real host's programs in the machine's network namespace. */
export async function inNetwork({ name }: Machine, words: string, input = ''): Promise<string> {
  const command = [`--net=/run/netns/${LAB_NAME}-lab-${name}`, ...words.split(' ')];
  return mustSucceed(await run('nsenter', command, input), command);
}

/** Replaces the test's input rules. */
export async function firewall(machine: Machine, ...rules: string[]): Promise<void> {
  const chain = ['type filter hook input priority 0', ...rules].join('\n');
  const reset = 'add table inet test\ndelete table inet test';
  await inNetwork(
    machine,
    'nft -f -',
    `${reset}\ntable inet test {\nchain input {\n${chain}\n}\n}\n`,
  );
}

export async function requireSudoPassword(machine: Machine): Promise<void> {
  machine.write('/etc/sudoers.d/admin', 'admin ALL=(ALL) ALL\n');
  await machine.run('sh', '-c', 'echo "admin:$1" | chpasswd', 'sh', PASSWORD);
}
