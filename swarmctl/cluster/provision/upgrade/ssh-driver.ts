import type { Info, NodeObject, TaskObject } from '../../../../common/api/docker/objects.ts';
import type { ServiceOutcome } from '../../../../common/api/health/outcome.ts';
import { splitOnce } from '../../../../common/base/text.ts';
import { VERSION } from '../../../../common/base/version.ts';
import { PROVISION_LIMITS } from '../../../../common/limits/provision.ts';
import { CliError } from '../../../base/cli-error.ts';
import { currentOutcomes } from '../../../service/progress/outcome.ts';
import type { ServerPackage } from '../../release/server-package.ts';
import {
  installPackage,
  type Report,
  reconnecting,
  remotePath,
  uploadPackage,
} from '../install.ts';
import { Managers } from '../managers.ts';
import { eventually } from '../node-steps.ts';
import { nodeName } from '../plan/membership.ts';
import { isManager } from '../plan/plan.ts';
import { error, type Problem } from '../plan/problem.ts';
import type { Machine } from '../remote/machine.ts';
import type { DaemonState } from './health.ts';
import { actionOf, earlyBuildProblem, type Member } from './plan.ts';
import type { ClusterDriver } from './rollout.ts';

const timeoutMs = PROVISION_LIMITS.install.max * 1000;

/** Prints a word for the first obstacle, and its details. `$1` is the installed version. */
const OBSTACLES = `
[ -z "$(apt-mark showhold swarm-ts)" ] || { echo held; exit; }
if [ "$1" = 0.1.0 ]; then
  swarmd --help | grep -q -e --config || echo early
elif ! errors=$(swarmd validate 2>&1); then
  echo "invalid $errors"
fi
`;

/** Fetches new dependencies. A busy or interrupted dpkg is left to the installation, which handles both. */
const DOWNLOAD = `
[ -z "$(dpkg --audit)" ] || exit 0
update=$(apt-get update -qq 2>&1)
output=$(apt-get install -qy --download-only --no-remove --no-install-recommends "$1" 2>&1) && exit
echo "$update $output" | grep -Eq 'Could not get lock|dpkg was interrupted' && exit
{ echo 'apt cannot fetch the dependencies:'; echo "$update" | tail -n 3; echo "$output" | tail -n 4; } >&2
exit 1
`;

/** Outside the state directory, which a restore must empty. Prints the path. */
const BACKUP = `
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
const UNLOCK_AFTER_RESTART = `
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
const RESTART = `
swarmd validate >&2 || exit
systemctl restart swarmd 2>/dev/null || true
`;

/** Asked before the API, whose socket accepts connections even while the daemon cannot start. */
const INVOCATION = `
systemctl is-active -q swarmd && exec systemctl show --value -p InvocationID swarmd
echo swarmd is not running >&2
exit 1
`;

/** Not `-u`, with which systemd's notes on each surviving container would displace the cause. */
const JOURNAL =
  'journalctl _SYSTEMD_UNIT=swarmd.service + SYSLOG_IDENTIFIER=swarmd -q -n 12 -o cat --no-pager | cut -c -300';

interface Init {
  readonly members: readonly Member[];
  readonly machineOf: (name: string) => Machine;
  /** By architecture. */
  readonly packages: ReadonlyMap<string, ServerPackage>;
  readonly report: (member: Member, status: string, detail?: string) => void;
}

/** Performs the steps of an upgrade through the machines' root sessions. */
export class SshDriver implements ClusterDriver {
  readonly #init: Init;
  readonly managers: Managers;

  constructor(init: Init) {
    this.#init = init;
    this.managers = Managers.among(init.members, init.machineOf);
  }

  /** The checks that need more than facts. */
  async obstacles(member: Member): Promise<Problem[]> {
    const installed = member.facts?.package;
    if (!installed?.isConfigured) return [];
    const name = nodeName(member.node);
    const output = await this.#machine(member).run(OBSTACLES, { args: [installed.version] });
    const [kind, details] = splitOnce(output.trim(), ' ');
    if (kind === 'early') return [earlyBuildProblem(name)];
    if (kind === 'held')
      return [error(name, 'the package is on hold', 'Run `apt-mark unhold swarm-ts` there.')];
    const remedy = 'Correct it until `swarmd validate` passes there.';
    return kind ? [error(name, `invalid configuration: ${details}`, remedy)] : [];
  }

  /** Puts the package and its dependencies on the machine, and installs nothing. */
  async stage(member: Member): Promise<void> {
    const [machine, file, report] = [
      this.#machine(member),
      this.#package(member),
      this.#report(member),
    ];
    await uploadPackage(machine, file, report);
    report('fetching dependencies');
    await reconnecting(report, () =>
      machine.run(DOWNLOAD, { args: [remotePath(file)], timeoutMs }),
    );
    report('waiting');
  }

  /** Returns the backup's location. */
  async backUp(manager: Member): Promise<string> {
    const machine = this.#machine(manager);
    this.#init.report(manager, 'backing up the cluster');
    const path = await machine.run(BACKUP, { args: [VERSION], timeoutMs });
    this.#init.report(manager, 'waiting');
    return `${path} on ${nodeName(manager.node)}`;
  }

  async upgrade(member: Member): Promise<void> {
    const [machine, report] = [this.#machine(member), this.#report(member)];
    const key = isManager(member.node)
      ? await eventually(() => this.managers.unlockKey())
      : undefined;
    const state = () =>
      this.daemon(member).then(
        ({ swarm }) => swarm,
        () => undefined,
      );
    if (key) await machine.run(UNLOCK_AFTER_RESTART, { input: `${key}\n` });
    if (actionOf(member) === 'upgrade')
      await installPackage(machine, this.#package(member), report);
    await reconnecting(report, async () => {
      if ((await state())?.NodeVersion === VERSION) return;
      report('restarting swarmd');
      await machine.run(RESTART, { timeoutMs });
    });
    if (key && (await state())?.LocalNodeState === 'locked') {
      // This may lose the race with the background script. The health check has the last word.
      await machine.api('POST', '/swarm/unlock', { body: { UnlockKey: key } }).catch(() => {});
    }
  }

  nodes(via?: Member): Promise<NodeObject[]> {
    return via && isManager(via.node)
      ? this.#machine(via).api('GET', '/nodes')
      : this.managers.get('/nodes');
  }

  tasks({ node }: Member): Promise<TaskObject[]> {
    return this.managers.get(`/tasks?filters=${JSON.stringify({ node: [node.ID] })}`);
  }

  outcomes(): Promise<readonly ServiceOutcome[]> {
    return currentOutcomes(this.managers);
  }

  async daemon(member: Member): Promise<DaemonState> {
    const machine = this.#machine(member);
    const invocation = await machine.run(INVOCATION);
    const info = await machine.api<Info>('GET', '/info');
    const running = await machine.api<{ Id: string; Names: string[] }[]>('GET', '/containers/json');
    const containers = new Map(running.map(({ Id, Names }) => [Id, Names[0]?.slice(1) ?? Id]));
    return { swarm: info.Swarm, invocation, containers };
  }

  /** Empty if the machine is unreachable. */
  journal(member: Member): Promise<string> {
    return this.#machine(member)
      .run(JOURNAL)
      .catch(() => '');
  }

  #machine({ facts }: Member): Machine {
    return this.#init.machineOf(facts?.name ?? '');
  }

  #package({ facts }: Member): ServerPackage {
    const file = this.#init.packages.get(facts?.architecture ?? '');
    if (!file) throw new CliError(`there is no package for ${facts?.architecture}`);
    return file;
  }

  #report(member: Member): Report {
    return (status, detail) => this.#init.report(member, status, detail);
  }
}
