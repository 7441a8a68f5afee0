// Connects to both sides, and surveys them.

import type { ServiceObject, TaskObject } from '../../../common/api/docker/objects.ts';
import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { imageOf } from '../../../common/docker/images/pin.ts';
import type { MigrationRecord } from '../../../common/stacks/migration-record.ts';
import { CliError } from '../../base/cli-error.ts';
import { poll } from '../../client/poll.ts';
import { loadComposeProject } from '../../compose/cli.ts';
import { type Context, print } from '../../output/context.ts';
import { findStack } from '../../stack/api.ts';
import { readMigration } from '../../stack/migration-store.ts';
import { projectName } from '../../stack/project.ts';
import { specDeployer } from './apply/services.ts';
import { COMPOSE_LABELS, nodeOf, withStackLabel } from './compose/as-swarm.ts';
import { ComposeControl } from './compose/control.ts';
import { ComposeDeployer } from './compose/deployer.ts';
import { inactiveServices } from './compose/inactive.ts';
import { neighbourNotes } from './compose/neighbours.ts';
import type { Container, Source, Target } from './model.ts';
import { selectServices } from './plan/plan.ts';
import { unique } from './plan/scope.ts';
import type { MigrateFlags, Session } from './session.ts';
import { connectManager, connectNodes, type Engine } from './source/connect.ts';
import { swarmControl } from './source/swarm-control.ts';
import { findPullable, readObjects, surveySource, surveyTarget } from './survey.ts';

type Origin = Pick<Session, 'source' | 'engines' | 'control' | 'deployer' | 'flags'>;

export async function openSession(context: Context, given: MigrateFlags): Promise<Session> {
  const cluster = await context.api.ofCluster();
  const { ID } = (await surveyTarget(context, cluster)).cluster;
  const manager = await connectManager(given);
  if (manager.info.Swarm?.Cluster?.ID === ID)
    throw new CliError(
      `${given.from} is the swarm that this command imports into: give --from the address of Docker, such as ssh://HOST/var/run/docker.sock`,
    );
  const origin = given.compose
    ? await openProject(context, manager, given)
    : await openSwarm(manager, given);
  const { source, flags, deployer } = origin;
  const selected = selectServices(source, flags);
  const records = await readRecords(context, source);
  if (!flags.back && !flags.dryRun)
    await awaitRollouts(
      context,
      stacksOf(selected).filter((stack) => records.has(stack)),
    );

  const built = selected.filter(
    ({ Spec }) => deployer instanceof ComposeDeployer && deployer.builds(Spec),
  );
  const pulled = flags.back ? [] : selected.filter((one) => !built.includes(one));
  const pullable = await findPullable(context, source, pulled, flags);
  for (const { Spec } of built) pullable.set(Spec.Name, imageOf(Spec)?.image ?? '');
  const target = { ...(await surveyTarget(context, cluster)), pullable, records };
  return { ...origin, context, cluster, manager: manager.api, target };
}

async function openSwarm(manager: Engine, flags: MigrateFlags): Promise<Origin> {
  const objects = await readObjects(manager.api);
  // A misspelt name fails before the connections to all nodes.
  selectServices(objects, flags);
  const engines = await connectNodes(manager, objects.nodes, flags);
  const source = await surveySource(
    objects,
    await manager.api.get<TaskObject[]>('/tasks'),
    engines,
  );
  return {
    source,
    flags,
    engines: engines.reached,
    control: swarmControl(manager.api),
    deployer: specDeployer,
  };
}

async function openProject(context: Context, engine: Engine, flags: MigrateFlags): Promise<Origin> {
  const loaded = flags.back ? undefined : await loadComposeProject(context, flags);
  const name = loaded?.project.name ?? (await projectName(context, flags));
  const node = nodeOf(engine.info);
  const control = new ComposeControl(engine.api, { name, nodeId: node.ID, file: loaded?.project });
  const described = await control.describe();
  const services = described.map(({ service }) => service);
  const directory = services[0]?.Spec.Labels?.[COMPOSE_LABELS.directory];
  if (loaded && directory) services.push(...inactiveServices(loaded, directory, services));
  const reached = new Map([[node.ID, engine]]);
  const found = await surveySource(
    { cluster: { ID: node.ID }, nodes: [node], services, networks: [], secret: [], config: [] },
    described.flatMap(({ tasks }) => tasks),
    { reached, unreachable: new Map() },
    described.flatMap(({ containers }) => containers),
  );
  const notes = neighbourNotes(
    name,
    await engine.api.get<Container[]>('/containers/json', { all: 1 }),
  );
  const contents = [...found.engines].map(
    ([id, { containers, volumes }]) =>
      [id, { containers, volumes: volumes.map((one) => withStackLabel(name, one)) }] as const,
  );
  return {
    source: { ...found, engines: new Map(contents), project: { name, directory, notes } },
    flags: { ...flags, stack: [name] },
    engines: reached,
    control,
    deployer: loaded ? new ComposeDeployer(loaded, directory) : specDeployer,
  };
}

function stacksOf(services: readonly ServiceObject[]): string[] {
  return unique(services.flatMap(({ Spec }) => Spec.Labels?.[STACK_LABEL] ?? []));
}

async function readRecords({ api }: Context, source: Source): Promise<Target['records']> {
  const records = new Map<string, MigrationRecord>();
  for (const stack of stacksOf(source.services)) {
    const record = await readMigration(api, stack);
    if (record?.origin === source.cluster.ID) records.set(stack, record);
  }
  return records;
}

/** The managers go on with what an interrupted run began, and end it within their own timeouts. */
async function awaitRollouts(context: Context, stacks: readonly string[]): Promise<void> {
  for (const name of stacks) {
    let isAnnounced = false;
    for await (const stack of poll(() => findStack(context, name))) {
      if (stack?.State !== 'deploying' && stack?.State !== 'removing') break;
      if (!isAnnounced) print(context, `Waiting for stack ${name}, which is ${stack.State}`);
      isAnnounced = true;
    }
  }
}
