import { VERSION } from '../../../../common/base/version.ts';
import { ToolVersion } from '../../../../common/formats/tool-version.ts';
import { binarySize } from '../../../../common/formats/units.ts';
import {
  isTooOld,
  packagedPrograms,
  requirementOf,
} from '../../../../common/system/required-programs.ts';
import { naturalCompare } from '../../../output/human.ts';
import type { Facts } from '../facts/facts.ts';
import { GOSSIP_PORT, MANAGER_PORT, PROBE_PROCESS } from '../facts/probes.ts';
import { isMember } from './membership.ts';
import { error, type Problem, warning } from './problem.ts';

const OLDEST_SYSTEMS = new Map([
  ['debian', '12'],
  ['ubuntu', '22.04'],
]);
const SYSTEM_REMEDY = 'Use Debian 12, Ubuntu 22.04 or later, with systemd, on amd64 or arm64.';
const REQUIRED_DISK = 2 ** 30;
const LOW_DISK = 3 * 2 ** 30;
const LOW_MEMORY = 700 * 2 ** 20;
const ROUTE_PORTS = [80, 443];

/** Without these, only the system's name is known. */
export function canProbe({ has }: Facts): boolean {
  return has.has('apt-get') && has.has('perl');
}

export function installedVersion(facts: Facts): string | undefined {
  return facts.package?.version ?? facts.info?.Swarm.NodeVersion;
}

/** Everything that one machine's facts show. */
export function* machineProblems(facts: Facts, dataPathPort: number): Iterable<Problem> {
  if (!isMember(facts)) yield* systemProblems(facts);
  if (!canProbe(facts)) return;
  yield* kernelProblems(facts);
  yield* resourceProblems(facts);
  yield* programProblems(facts);
  if (isMember(facts)) return;
  yield* versionProblems(facts);
  yield* dockerProblems(facts);
  // Docker's swarm holds the ports, and has its own remedy.
  if (!facts.isInDockerSwarm) yield* portProblems(facts, dataPathPort);
}

function* systemProblems(facts: Facts): Iterable<Problem> {
  const { name, os, architecture } = facts;
  const oldest = OLDEST_SYSTEMS.get(os.id);
  // Debian testing has no version.
  const isTooOld = oldest && os.version && naturalCompare(os.version, oldest) < 0;
  if (!canProbe(facts) || isTooOld || !(oldest || facts.isDebianLike)) {
    yield error(name, `unsupported system: ${os.name}`, SYSTEM_REMEDY);
    return;
  }
  if (!oldest) yield warning(name, `untested system: ${os.name}`, SYSTEM_REMEDY);
  if (!['amd64', 'arm64'].includes(architecture)) {
    yield error(name, `unsupported architecture: ${architecture}`, SYSTEM_REMEDY);
  }
  if (!facts.has.has('systemd')) yield error(name, 'systemd is not running', SYSTEM_REMEDY);
}

function* kernelProblems(facts: Facts): Iterable<Problem> {
  const { name, kernel, missingKernelFeatures: missing } = facts;
  if (missing.length > 0) {
    const remedy =
      "Boot the distribution's standard kernel, and reboot after a kernel upgrade. In a container, load the modules on its host.";
    yield error(name, `the kernel lacks ${missing.join(', ')}`, remedy);
  }
  if (naturalCompare(kernel, '5.6') < 0) {
    const text = `on Linux ${kernel}, a restart of swarmd interrupts routes and DNS`;
    yield warning(name, text, 'Use Linux 5.6 or later.');
  }
  const controllers = ['cpu', 'memory', 'pids'].filter((each) => !facts.cgroups.includes(each));
  if (controllers.length > 0) {
    const remedy = 'Enable them on the kernel command line, as in cgroup_enable=memory.';
    yield error(name, `missing cgroup controllers: ${controllers.join(', ')}`, remedy);
  }
}

function* resourceProblems(facts: Facts): Iterable<Problem> {
  const { name, memoryBytes } = facts;
  const [disk] = [...facts.disks].sort((a, b) => a.freeBytes - b.freeBytes);
  if (disk && disk.freeBytes < LOW_DISK) {
    const problem = disk.freeBytes < REQUIRED_DISK && !installedVersion(facts) ? error : warning;
    const text = `only ${binarySize(disk.freeBytes, 3)} of disk space is free in ${disk.path}`;
    yield problem(name, text, 'Free some: the installation needs 1GiB, and images need more.');
  }
  if (memoryBytes < LOW_MEMORY) {
    const text = `only ${binarySize(memoryBytes, 3)} of memory`;
    yield warning(name, text, 'Use 1GiB or more, to leave memory for builds and containers.');
  }
}

function* versionProblems(facts: Facts): Iterable<Problem> {
  const version = installedVersion(facts);
  if (version && naturalCompare(version, VERSION) > 0) {
    const text = `swarm-ts ${version} is installed, which is newer than this client (${VERSION})`;
    yield error(facts.name, text, `Use the client of ${version}.`);
  } else if (!facts.package && facts.has.has('swarmd') && version !== VERSION) {
    const remedy = `Remove it, or run version ${VERSION} as swarmd.service.`;
    yield error(facts.name, 'swarmd is installed, but not from the Debian package', remedy);
  }
}

function* dockerProblems({ name, has, isInDockerSwarm }: Facts): Iterable<Problem> {
  const disable = '`systemctl disable --now docker.socket docker`';
  if (isInDockerSwarm) {
    const remedy =
      'Create the cluster on other machines, and move the stacks with `swarmctl cluster migrate --from`. Then run `docker swarm leave` on this one, and add it.';
    yield error(name, 'Docker runs in swarm mode, which uses the same ports', remedy);
  } else if (has.has('dockerd')) {
    const text = 'Docker is running; it keeps its containers, their ports and /var/run/docker.sock';
    yield warning(name, text, `If you no longer need it, run ${disable} there.`);
  } else if (has.has('docker-swarm-at-boot')) {
    const text = 'Docker will start in swarm mode at the next boot, and use the same ports';
    yield error(name, text, `Run ${disable} there.`);
  }
}

function* portProblems({ name, listeners }: Facts, dataPathPort: number): Iterable<Problem> {
  for (const { protocol, port, process } of listeners) {
    if (process === PROBE_PROCESS) continue;
    const text = `port ${port}/${protocol} is in use by ${process || 'the kernel'}`;
    if (protocol === 'udp') {
      const remedy = 'Free the port, or create the cluster with another --data-path-port.';
      if (port === dataPathPort) yield error(name, text, remedy);
    } else if (port === MANAGER_PORT || port === GOSSIP_PORT) {
      yield error(name, text, 'Stop that program.');
    } else if (ROUTE_PORTS.includes(port)) {
      const remedy = 'Stop that program, or choose other ports with `swarmctl route config`.';
      yield warning(name, `${text}, so this node cannot serve routes`, remedy);
    }
  }
}

/** Outside programs that are too old, and that installing the package would leave so. */
function* programProblems(facts: Facts): Iterable<Problem> {
  for (const { name, package: source, isOptional } of packagedPrograms()) {
    const { installed, candidate = '' } = facts.programs?.[name] ?? {};
    if (installed && !isTooOld(name, installed.version)) continue;
    const report = (found: string, remedy: string) =>
      (isOptional || isMember(facts) ? warning : error)(
        facts.name,
        `${requirementOf(name)}, but ${found}`,
        remedy,
      );
    const has = installed && `${installed.path} is ${new ToolVersion(installed.version)}`;
    if (has && installed.path.startsWith('/usr/local/')) {
      yield report(has, `Upgrade or remove it: it takes precedence over the package ${source}.`);
    } else if (isTooOld(name, candidate)) {
      yield report(
        has
          ? `${has}, and apt has nothing newer than ${new ToolVersion(candidate)}`
          : `apt offers only ${new ToolVersion(candidate)}`,
        "Enable the distribution's updates in apt's sources, and run `apt-get update`.",
      );
    } else if (has && facts.package) {
      yield report(has, `Run \`apt-get install ${source}\`.`);
    }
  }
}
