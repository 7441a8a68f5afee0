import type { Command } from 'commander';
import { sleep, systemClock } from '../../../common/async/clock.ts';
import { Semaphore } from '../../../common/async/semaphore.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { plural } from '../../../common/base/text.ts';
import { VERSION } from '../../../common/base/version.ts';
import { PROVISION_LIMITS } from '../../../common/limits/provision.ts';
import { CliError } from '../../base/cli-error.ts';
import { currentContext } from '../../cluster/provision/cluster-context.ts';
import {
  addInstallFlags,
  addTimeoutFlag,
  HOSTS_HELP,
  type PlanFlags,
  parseHosts,
} from '../../cluster/provision/flags.ts';
import { rememberNodes } from '../../cluster/provision/inventory.ts';
import { dataPathWarnings } from '../../cluster/provision/network/data-path-warnings.ts';
import { isManager } from '../../cluster/provision/plan/plan.ts';
import { Progress } from '../../cluster/provision/progress.ts';
import { fetchPackages } from '../../cluster/provision/provision.ts';
import { reportProblems } from '../../cluster/provision/report.ts';
import { Surveyor } from '../../cluster/provision/surveyor.ts';
import { type Discovery, discover } from '../../cluster/provision/upgrade/discover.ts';
import {
  extendHeartbeat,
  extensionDelayMs,
  restoreHeartbeat,
  UPGRADE_HEARTBEAT_S,
} from '../../cluster/provision/upgrade/heartbeat.ts';
import {
  actionOf,
  isPending,
  type Member,
  needsRepair,
  upgradeProblems,
} from '../../cluster/provision/upgrade/plan.ts';
import {
  downgradeNotice,
  haltText,
  namesOf,
  upgradeTable,
} from '../../cluster/provision/upgrade/report.ts';
import { rollOut } from '../../cluster/provision/upgrade/rollout.ts';
import { SshDriver } from '../../cluster/provision/upgrade/ssh-driver.ts';
import { collectCsv } from '../../options/parse.ts';
import { confirm } from '../../options/prompt.ts';
import { type Context, print } from '../../output/context.ts';

interface Flags extends PlanFlags {
  readonly skip: readonly string[];
  readonly backup: boolean;
  readonly release?: string;
}

const DEFAULT_TIMEOUT_S = PROVISION_LIMITS.ready.max;
/** Releases from this feature level on record the owners of objects. */
const OWNERS_LEVEL = 3;

export function register(cluster: Command, context: Context): void {
  const command = cluster
    .command('upgrade')
    .description("Upgrade all nodes to this client's version over SSH, one at a time")
    .argument('[host...]', `${HOSTS_HELP}, for nodes that no context knows`)
    .option('--skip <node>', 'leave out a node, such as one that is down', collectCsv, [])
    .option('--no-backup', 'do not back up the cluster state first');
  addTimeoutFlag(command, 'each node to become healthy', DEFAULT_TIMEOUT_S);
  addInstallFlags(command).action((hosts: string[], flags: Flags) =>
    Surveyor.use(context, (surveyor) => upgrade(context, surveyor, hosts, flags)),
  );
}

async function upgrade(
  context: Context,
  surveyor: Surveyor,
  hosts: readonly string[],
  flags: Flags,
): Promise<void> {
  const destinations = parseHosts(hosts);
  print(context, 'Checking the cluster...');
  const discovery = await discover(context, surveyor, destinations, flags.skip);
  const { members } = discovery;
  const pending = members.filter(isPending);
  const installing = members.filter((member) => actionOf(member) === 'upgrade');
  const machines = installing.flatMap(({ facts }) => facts ?? []);
  const packages = await fetchPackages(context, surveyor, machines, flags.release);
  const label = ({ facts }: Member) => facts?.name ?? '';
  const progress = new Progress(context, pending.map(label));
  const report = (member: Member, status: string, detail?: string) =>
    progress.set(label(member), status, detail);
  const driver = new SshDriver({ members, machineOf: surveyor.machineOf, packages, report });
  const obstacles = await Promise.all(pending.map((member) => driver.obstacles(member)));
  reportProblems(context, [...surveyor.problems, ...upgradeProblems(members), ...obstacles.flat()]);

  // Only a manager of the old release writes a backup that the old release restores.
  const oldManagers = pending.filter((member) => isManager(member.node) && !needsRepair(member));
  const backupSource = flags.backup ? oldManagers.at(-1) : undefined;
  printPlan(context, discovery, backupSource);
  if (flags.dryRun || pending.length === 0)
    reportProblems(context, dataPathWarnings(discovery.cluster));
  if (flags.dryRun) return print(context, 'Dry run: nothing was changed.');
  if (pending.length > 0 && context.input.isTTY) await confirm(context, flags);
  await remember(context, surveyor, discovery);
  if (pending.length === 0) return driver.managers.updateSpec(restoreHeartbeat);

  print(context, '');
  const backup = await prepare(driver, installing, backupSource);
  const timeoutMs = flags.timeout ?? DEFAULT_TIMEOUT_S * 1000;
  await driver.managers.updateSpec(extendHeartbeat);
  await sleep(systemClock, extensionDelayMs(discovery.cluster.info.Spec));
  const halt = await rollOut({ clock: systemClock, driver, members, timeoutMs, report });
  await driver.managers.updateSpec(restoreHeartbeat).catch((error: unknown) => {
    context.err.write(
      `\nCannot restore the heartbeat period: ${errorMessage(error)}\nThe next run restores it.\n`,
    );
    context.exit.code = 1;
  });
  if (backup)
    print(
      context,
      `\nThe backup is ${backup}.\nIt holds the cluster's secrets: delete it when you no longer need it.`,
    );
  if (halt)
    throw new CliError(haltText(halt, halt.failed ? await driver.journal(halt.failed) : ''));
  print(context, `\nUpgraded ${plural(pending.length, 'node')} to ${VERSION}.`);
  const skipped = members.filter(({ isSkipped }) => isSkipped);
  if (skipped.length > 0) print(context, `Skipped: ${namesOf(skipped)}.`);
  else if (
    oldManagers.some(({ node }) => (node.Description.Engine.FeatureLevel ?? 0) < OWNERS_LEVEL)
  )
    print(context, 'Next, review the owners: `swarmctl owner ls --undecided`.');
  reportProblems(
    context,
    dataPathWarnings(await driver.managers.cluster().catch(() => discovery.cluster)),
  );
}

function printPlan(
  context: Context,
  { cluster, members }: Discovery,
  backupSource: Member | undefined,
): void {
  const pending = members.filter(isPending);
  print(context, upgradeTable(members));
  if (pending.length === 0) {
    const which = members.some(({ isSkipped }) => isSkipped)
      ? 'nodes that are not skipped'
      : 'nodes';
    print(context, `All ${which} run ${VERSION}: nothing to do.`);
    return;
  }
  print(context, 'This restarts swarmd on one node at a time. Containers keep running.');
  if (extendHeartbeat(cluster.info.Spec)) {
    print(
      context,
      `Meanwhile, the heartbeat period is ${UPGRADE_HEARTBEAT_S}s. After an interruption, run this again to restore it.`,
    );
  }
  if (backupSource) print(context, `First, ${namesOf([backupSource])} backs up the cluster state.`);
  const notice = downgradeNotice(members, backupSource !== undefined);
  if (notice) print(context, notice);
  if (
    cluster.info.Spec.EncryptionConfig?.AutoLockManagers &&
    pending.some(({ node }) => isManager(node))
  ) {
    print(
      context,
      'Managers are unlocked after their restart. Keep the key, in case one fails: `swarmctl swarm unlock-key`.',
    );
  }
}

/** The next upgrade then needs no list of hosts. */
function remember(context: Context, { machineOf }: Surveyor, discovery: Discovery): Promise<void> {
  const { cluster, members, isCurrentContext } = discovery;
  const known = members.flatMap(({ node, facts }) =>
    facts ? [[node.ID, machineOf(facts.name).destination] as const] : [],
  );
  const stored = isCurrentContext ? currentContext(context) : undefined;
  return rememberNodes(context, cluster.info.ID, new Map(known), stored);
}

/** Does everything that can fail without a restart. Returns the backup's location. */
async function prepare(
  driver: SshDriver,
  installing: readonly Member[],
  backupSource: Member | undefined,
): Promise<string | undefined> {
  const slots = new Semaphore(PROVISION_LIMITS.installs.max);
  const failures: string[] = [];
  const record = (error: unknown) => void failures.push(errorMessage(error));
  await Promise.all(
    installing.map((member) => slots.run(() => driver.stage(member)).catch(record)),
  );
  const backup =
    failures.length === 0 && backupSource
      ? await driver.backUp(backupSource).catch(record)
      : undefined;
  if (failures.length > 0) throw new CliError(`\n${failures.join('\n')}\n\nNo node was upgraded.`);
  return backup;
}
