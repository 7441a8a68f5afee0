/** Prints a word for the first obstacle, and its details. `$1` is the installed version. */
export const OBSTACLES = `
[ -z "$(apt-mark showhold swarm-ts)" ] || { echo held; exit; }
if [ "$1" = 0.1.0 ]; then
  swarmd --help | grep -q -e --config || echo early
elif ! errors=$(swarmd validate 2>&1); then
  echo "invalid $errors"
fi
`;

/** Fetches new dependencies. A busy or interrupted dpkg is left to the installation, which handles both. */
export const DOWNLOAD = `
[ -z "$(dpkg --audit)" ] || exit 0
update=$(apt-get update -qq 2>&1)
output=$(apt-get install -qy --download-only --no-remove --no-install-recommends "$1" 2>&1) && exit
echo "$update $output" | grep -Eq 'Could not get lock|dpkg was interrupted' && exit
{ echo 'apt cannot fetch the dependencies:'; echo "$update" | tail -n 3; echo "$output" | tail -n 4; } >&2
exit 1
`;

/** Outside the state directory, which a restore must empty. Prints the path. */
export const BACKUP = `
set -e
install -d -m 700 /var/backups/swarm-ts
file=/var/backups/swarm-ts/before-$1-$(date -u +%Y%m%dT%H%M%SZ).tar
swarmctl -H unix:///run/swarm/swarmd.sock swarm backup -o "$file" >/dev/null
printf %s "$file"
`;

/**
 * Unlocks the next daemon with the key on stdin. It runs in the background, so that neither a slow apt
 * nor a lost connection leaves the manager locked until its tasks are rescheduled. It ends a minute
 * after the installation at the latest.
 */
export const UNLOCK_AFTER_RESTART = `
read -r key
invocation() { systemctl show --value -p InvocationID swarmd; }
old=$(invocation) idle=0
trap '' HUP
while [ $idle -lt 120 ]; do
  sleep 0.5
  if flock -n /run/swarm-ts-install.lock true; then idle=$((idle + 1)); else idle=0; fi
  [ "$(invocation)" != "$old" ] && systemctl is-active -q swarmd || continue
  echo "$key" | swarmctl -H unix:///run/swarm/swarmd.sock swarm unlock
  break
done </dev/null >/dev/null 2>&1 &
`;

/** The package leaves the old daemon running if the configuration is invalid, or policy-rc.d says so. */
export const RESTART = `
swarmd validate >&2 || exit
systemctl restart swarmd 2>/dev/null || true
`;

/** Asked before the API, whose socket accepts connections even while the daemon cannot start. */
export const INVOCATION = `
systemctl is-active -q swarmd && exec systemctl show --value -p InvocationID swarmd
echo swarmd is not running >&2
exit 1
`;

/** Not `-u`, with which systemd's notes on each surviving container would displace the cause. */
export const JOURNAL =
  'journalctl _SYSTEMD_UNIT=swarmd.service + SYSLOG_IDENTIFIER=swarmd -q -n 12 -o cat --no-pager | cut -c -300';
