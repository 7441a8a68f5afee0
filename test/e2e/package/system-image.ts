import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { cached } from './cache.ts';

const SCRIPT = join(import.meta.dirname, 'system-image.sh');
const CONTROL = join(import.meta.dirname, '../../../packaging/debian/control');
const INSTALLED = 'systemd-sysv,dbus,iproute2,openssh-server,sudo';
/** In the repository besides the package's dependencies. */
const AVAILABLE = ['needrestart', 'docker.io'];
const DEBIAN = { mirror: 'http://deb.debian.org/debian', components: 'main', script: 'sid' };
const UBUNTU = {
  mirror: process.env['UBUNTU_MIRROR'] ?? 'http://archive.ubuntu.com/ubuntu',
  components: 'main,universe',
  // All Ubuntu releases share this script; debootstrap may be older than they are.
  script: 'gutsy',
};
const SYSTEMS: Readonly<Record<string, typeof DEBIAN>> = {
  bookworm: DEBIAN,
  trixie: DEBIAN,
  noble: UBUNTU,
};

/** The cached directory that system-image.sh writes for `suite`. */
export function systemImage(suite = 'bookworm'): string {
  const system = SYSTEMS[suite];
  if (!system) throw new Error(`name one of ${Object.keys(SYSTEMS).join(', ')}, not "${suite}"`);
  const bootstrap = cached(`${suite}-bootstrap-${digest(INSTALLED)}`, (path) => {
    const options = ['--variant=minbase', `--components=${system.components}`];
    const args = [...options, `--include=${INSTALLED}`, suite, path, system.mirror, system.script];
    // An interrupted debootstrap would leave /proc and /sys mounted.
    execFileSync('unshare', ['--mount', 'debootstrap', ...args]);
  });
  const declared = readFileSync(CONTROL, 'utf8').match(/(?<=^(Depends|Recommends): ).*/gm) ?? [];
  const dependencies = [...declared, ...AVAILABLE].join(', ');
  const key = digest(bootstrap + dependencies + readFileSync(SCRIPT, 'utf8'));
  return cached(`${suite}-image-${key}`, (path) =>
    execFileSync(SCRIPT, [bootstrap, path, dependencies], { stdio: 'pipe' }),
  );
}

const digest = (text: string) => createHash('sha256').update(text).digest('hex').slice(0, 12);
