import { systemClock } from '../../../common/async/clock.ts';
import { retry } from '../../../common/async/retry.ts';
import { PROVISION_LIMITS } from '../../../common/limits/provision.ts';
import type { ServerPackage } from '../release/server-package.ts';
import { RemoteError } from './remote/errors.ts';
import type { Machine } from './remote/machine.ts';

const timeoutMs = PROVISION_LIMITS.install.max * 1000;

export type Report = (status: string, detail?: string) => void;

const CHECKSUM = '[ ! -f "$1" ] || sha256sum <"$1"';

const UPLOAD = `
set -e
mkdir -p /var/cache/swarm-ts
rm -f /var/cache/swarm-ts/*.part
# Packages of failed installations. A newer one may belong to a running installation.
find /var/cache/swarm-ts -name '*.deb' -mtime +0 -delete
trap 'rm -f "$1.$$.part"' EXIT
cat >"$1.$$.part"
[ "$(sha256sum <"$1.$$.part")" = "$2  -" ] || { echo 'the uploaded package has a wrong checksum' >&2; exit 1; }
mv "$1.$$.part" "$1"
`;

/** Asks F_GETLK whether a write lock would conflict. */
const APT_IS_BUSY = `
for (qw(/var/lib/dpkg/lock-frontend /var/lib/apt/lists/lock)) {
  open(my $file, '<', $_) or next;
  my $lock = pack 's x62', 1;
  print 'busy' if fcntl($file, 5, $lock) && unpack('s', $lock) != 2;
}
`;

/** With its own session and log, apt survives a lost connection. The next run waits at the lock. */
const DETACHED = `
log=/var/log/swarm-ts-install.log
setsid -w flock -o /run/swarm-ts-install.lock sh -c "$@" </dev/null >>$log 2>&1 && exit
{ echo "the installation failed; $log ends with:"; tail -n 10 $log; } >&2
exit 1
`;

const INSTALL = `
package=$1 deadline=$(($(date +%s) + $2)) recommended=$3
# An interrupted run has finished the installation meanwhile.
[ -f "$package" ] || exit 0
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
# DPkg::Lock::Timeout covers neither dpkg itself nor the locks of lists and archives.
when_unlocked() {
  until output=$("$@" 2>&1); do
    echo "$output"
    echo "$output" | grep -Eq 'Could not get lock|locked by' || return 1
    [ "$(date +%s)" -lt "$deadline" ] || return 1
    sleep 2
  done
  echo "$output"
}
apt_install() {
  when_unlocked apt-get install -qy --no-remove --no-install-recommends -o Acquire::Retries=3 \\
    -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@"
}
had_haproxy=$(command -v haproxy)
# If one of these fails, the installation may still work, or else names the cause.
when_unlocked dpkg --force-confdef --force-confold --configure -a
when_unlocked apt-get update -q
[ -z "$(dpkg --audit)" ] || apt_install --fix-broken
set -- "$package"
if [ "$recommended" = true ]; then
  set -- "$@" $(dpkg-deb -f "$package" Recommends | tr -d ,)
  # Recent versions of buildah need netavark, but only recommend it.
  if apt-cache show netavark 2>/dev/null | grep -q ^Version; then set -- "$@" netavark; fi
fi
apt_install "$@" || exit
# swarmd runs its own HAProxy.
[ -n "$had_haproxy" ] || systemctl disable --now haproxy
rm -f "$package"
rmdir --ignore-fail-on-non-empty /var/cache/swarm-ts
`;

export const remotePath = ({ sha256 }: ServerPackage) => `/var/cache/swarm-ts/${sha256}.deb`;

/** Copies the package to the machine unless it is there, and verifies it there. */
export function uploadPackage(
  machine: Machine,
  file: ServerPackage,
  report: Report,
): Promise<void> {
  const args = [remotePath(file), file.sha256];
  const onProgress = (sent: number) =>
    report('uploading', `${Math.floor((100 * sent) / file.size)}%`);
  return reconnecting(report, async () => {
    if ((await machine.run(CHECKSUM, { args })).startsWith(file.sha256)) return;
    await machine.run(UPLOAD, { args, input: { ...file, onProgress }, timeoutMs });
  });
}

/** Uploads and installs the package, which restarts swarmd. `recommended` adds buildah and others. */
export async function installPackage(
  machine: Machine,
  file: ServerPackage,
  report: Report,
  { recommended = false } = {},
): Promise<void> {
  await uploadPackage(machine, file, report);
  const { aptLock } = PROVISION_LIMITS;
  const args = [INSTALL, 'install', remotePath(file), `${aptLock.max}`, `${recommended}`];
  await reconnecting(report, async () => {
    const isBusy = await machine.perl(APT_IS_BUSY);
    report(`installing ${file.version}${isBusy ? ', after another apt process' : ''}`);
    await machine.run(DETACHED, { args, timeoutMs });
  });
}

/** Repeats an idempotent step after a lost connection. */
export function reconnecting<T>(report: Report, step: () => Promise<T>): Promise<T> {
  const isRetryable = (error: unknown) =>
    error instanceof RemoteError && ['disconnected', 'unreachable'].includes(error.kind);
  const onRetry = () => report('reconnecting');
  return retry(systemClock, { attempts: 5, delayMs: (n) => n * 1000, isRetryable, onRetry }, step);
}

/** Waits for the installation that an interrupted run left behind. */
export async function awaitInstallation(machine: Machine): Promise<void> {
  await machine.run('flock /run/swarm-ts-install.lock true', { timeoutMs });
}
