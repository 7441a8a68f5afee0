// Boots bare hosts and opens a shell on a laptop beside them. Leaving the shell removes everything.
//
//   sudo npm run check -- bare-hosts [COUNT [COMMAND...]]
import { once } from 'node:events';
import { bareHosts, trustedImage } from './bare-hosts.ts';
import { quickRelease } from './quick-release.ts';

const [count = '3', ...command] = process.argv.slice(2);
if (!/^[1-9]$/.test(count))
  throw new Error('usage: npm run check -- bare-hosts [1..9 [COMMAND...]]');
console.log('Building a release and booting the hosts. The first run takes several minutes.');
const release = quickRelease();
// Ctrl-C must not skip the teardown.
process.on('SIGINT', () => {});
const { machines, laptop, lab } = await bareHosts(Number(count));
try {
  laptop.useCheckoutClient();
  Object.assign(laptop.env, {
    RELEASE: release,
    PS1: 'laptop$ ',
    TERM: process.env['TERM'] ?? 'dumb',
  });
  const hosts = machines.map(({ name }) => `root@${name}`).join(' ');
  console.log(`The user admin has sudo. A base image is ${trustedImage('busybox')}. Try:`);
  console.log(`  swarmctl cluster create --release $RELEASE ${hosts}`);
  const shell = laptop.spawn(command.length > 0 ? command : ['bash', '--norc'], 'inherit');
  process.exitCode = (await once(shell, 'exit'))[0] ?? 1;
} finally {
  await lab.down();
}
