import { VERSION } from '../../../../common/base/version.ts';
import { naturalCompare } from '../../../output/human.ts';
import type { Facts } from '../facts/facts.ts';
import { type Cluster, isMember, nodeName } from './membership.ts';
import { error, type Problem, warning } from './problem.ts';

/** As `network doctor` reports it. */
const SKEW_WARNING_MS = 10_000;
const SKEW_ERROR_MS = 60_000;
const CLOCK_REMEDY = 'Install systemd-timesyncd or chrony, and check `timedatectl`.';
const RENAME = 'Run `hostnamectl set-hostname NAME` there: commands address nodes by hostname.';

export function* identityProblems(
  machines: readonly Facts[],
  cluster: Cluster | undefined,
): Iterable<Problem> {
  for (const [index, facts] of machines.entries()) {
    const earlier = (key: (each: Facts) => string | undefined) =>
      machines.slice(0, index).find((other) => key(facts) && key(other) === key(facts))?.name;
    const same = earlier((each) => each.instance);
    const original = earlier((each) => each.info?.Swarm.NodeID);
    if (same) {
      yield error(facts.name, `the same machine as ${same}`, 'List each machine once.');
    } else if (original) {
      const remedy = 'Run `swarmctl leave --force` on the clone.';
      yield error(facts.name, `has the node ID of ${original}: one is a clone`, remedy);
    } else if (!isMember(facts)) {
      yield* hostnameProblems(
        facts,
        earlier((each) => each.hostname),
        cluster,
      );
      const image = earlier((each) => each.machineId);
      const text = `has the machine ID of ${image}, so DHCP may give both one address`;
      const remedy = 'Empty /etc/machine-id and /var/lib/dbus/machine-id there, and reboot.';
      if (image) yield warning(facts.name, text, remedy);
    }
  }
}

function hostnameProblems(
  { name, hostname }: Facts,
  namesake: string | undefined,
  cluster: Cluster | undefined,
): Problem[] {
  const node = cluster?.nodes.find((each) => nodeName(each) === hostname);
  const text = `the hostname "${hostname}" is also that of ${namesake ?? `node ${node?.ID}`}`;
  if (namesake || node?.Status.State === 'ready') return [error(name, text, RENAME)];
  if (!node) return [];
  const demote = node.Spec.Role === 'manager' ? `\`swarmctl node demote ${node.ID}\` and ` : '';
  const remedy = `If this machine replaces it, run ${demote}\`swarmctl node rm ${node.ID}\`.`;
  // A dead manager counts towards the quorum, and may hold this machine's address in Raft.
  return [(demote ? error : warning)(name, `${text}, which is down`, remedy)];
}

/** Compares with the median, so that a wrong clock on the client blames no machine. */
export function* clockProblems(machines: readonly Facts[]): Iterable<Problem> {
  const clocks = machines.map(({ clock }) => clock).sort((a, b) => a.offsetMs - b.offsetMs);
  const [median] = clocks
    .slice(Math.floor((clocks.length - 1) / 2), Math.floor(clocks.length / 2) + 1)
    .sort((a, b) => Math.abs(a.offsetMs) - Math.abs(b.offsetMs));
  if (!median) return;
  const describe = (ms: number) =>
    `${Math.round(Math.abs(ms) / 1000)} s ${ms > 0 ? 'ahead of' : 'behind'}`;
  for (const { name, clock } of machines) {
    const skew = clock.offsetMs - median.offsetMs;
    const certain = Math.abs(skew) - clock.errorMs - median.errorMs;
    const problem = certain > SKEW_ERROR_MS ? error : warning;
    const text = `the clock is ${describe(skew)} the other machines`;
    if (certain > SKEW_WARNING_MS) yield problem(name, text, CLOCK_REMEDY);
  }
  if (Math.abs(median.offsetMs) - median.errorMs > SKEW_ERROR_MS) {
    const text = `the machines' clocks are ${describe(median.offsetMs)} this computer's`;
    yield warning('', text, CLOCK_REMEDY);
  }
}

/** New nodes get the client's version, which must be the managers'. */
export function* clusterVersionProblems(cluster: Cluster, isGrowing: boolean): Iterable<Problem> {
  for (const node of cluster.nodes) {
    const version = node.Description.Engine.EngineVersion ?? VERSION;
    if (version === VERSION) continue;
    const problem = isGrowing && node.Spec.Role === 'manager' ? error : warning;
    const isOlder = naturalCompare(version, VERSION) < 0;
    const remedy = isOlder ? 'Run `swarmctl cluster upgrade`.' : `Use the client of ${version}.`;
    yield problem(nodeName(node), `runs ${version}, and this client is ${VERSION}`, remedy);
  }
}
