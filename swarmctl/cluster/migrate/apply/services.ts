// Validates, creates and checks the services of a Docker Swarm.

import type {
  StackDeployRequest,
  StackPlan,
  StackService,
} from '../../../../common/api/stacks/stack.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import { CliError } from '../../../base/cli-error.ts';
import { authHeaders } from '../../../service/pin-image.ts';
import { stackPath } from '../../../stack/api.ts';
import { followPlan } from '../../../stack/deploy/apply.ts';
import type { FileObject } from '../model.ts';
import type { Batch } from '../plan/batch.ts';
import type { ObjectPlan } from '../plan/objects.ts';
import type { Plan } from '../plan/plan.ts';
import type { ServicePlan } from '../plan/services.ts';
import { type Deployer, type Session, say } from '../session.ts';
import { provideImage } from './images.ts';
import { fileIds } from './objects.ts';
import { rehearseDeploy } from './placement.ts';
import { requireServing } from './serving.ts';

/** Only a stack has a dry run, so lone services are validated as one. */
const VALIDATION_STACK = 'swarmctl-import';
const NO_OBJECTS: ObjectPlan = { networks: [], secret: [], config: [] };

const byStack = (services: readonly ServicePlan[]) =>
  groupBy(services, ({ workload }) => workload.stack ?? '');

export const specDeployer: Deployer = {
  check: (session, batch, { nodes }) => validateServices(session, batch, batch, nodes),
  async prepare(session, batch) {
    const services: ServicePlan[] = [];
    for (const service of batch.services) services.push(await provideImage(session, service));
    await validateServices(session, { ...batch, services }, NO_OBJECTS);
    return () => startServices(session, services);
  },
};

/** Has the target's managers check the services, as if `missing` existed. Throws their refusal. */
async function validateServices(
  session: Session,
  { services, outdated }: Batch,
  missing: ObjectPlan,
  nodes?: Plan['nodes'],
): Promise<void> {
  for (const [stack, members] of byStack(services)) {
    const request = await deployRequest(session, members, missing);
    const { Changes } = await rehearseDeploy(
      session,
      stack || VALIDATION_STACK,
      request,
      members,
      nodes,
    );
    const other = Changes.find(
      ({ Kind, Action, Name }) =>
        Kind === 'service' && Action !== 'create' && !outdated.includes(Name),
    );
    if (other)
      throw new CliError(
        `service ${other.Name} has been created here since the plan was made: repeat the command`,
      );
  }
}

/** Creates all services before it waits for any, since they may need each other. */
async function startServices(session: Session, services: readonly ServicePlan[]): Promise<void> {
  const { context } = session;
  const deploy = async (stack: string, members: readonly ServicePlan[]) =>
    context.api.post<StackPlan>(stackPath(stack, 'deploy'), {
      body: await deployRequest(session, members, NO_OBJECTS),
    });
  for (const [stack, members] of byStack(services)) {
    say(session, ...members.map(({ workload }) => `Starting ${workload.name}`));
    if (stack) {
      const { Warnings } = await deploy(stack, members);
      say(session, ...Warnings.map((text) => `WARNING: ${text}`));
    } else for (const member of members) await createService(session, member);
  }
  await requireServing(
    session,
    services.map(({ workload }) => workload),
  );
  for (const [stack, members] of byStack(services)) {
    // Early crashes may have failed the rollout. The same request writes nothing, and assesses it again.
    if (stack)
      await followPlan(
        context,
        stack,
        { ...(await deploy(stack, members)), Warnings: [] },
        { quiet: true },
      );
  }
}

async function deployRequest(
  { context, flags }: Session,
  members: readonly ServicePlan[],
  missing: ObjectPlan,
): Promise<StackDeployRequest> {
  const Services: StackService[] = [];
  for (const {
    workload: { name, stack },
    spec,
  } of members) {
    const RegistryAuth = (await authHeaders(context, spec, flags))['X-Registry-Auth'];
    const Key = stack && name.startsWith(`${stack}_`) ? name.slice(stack.length + 1) : name;
    Services.push({ Key, Spec: spec, ...(RegistryAuth && { RegistryAuth }) });
  }
  const placeholder = ({ Spec }: FileObject) => ({ Name: Spec.Name, Data: btoa('unread') });
  // Fixed subnets come first, so that none is allocated to another network.
  const Networks = missing.networks.toSorted((a, b) => Number(!a.IPAM) - Number(!b.IPAM));
  return {
    Spec: {
      Services,
      Networks,
      Secrets: missing.secret.map(placeholder),
      Configs: missing.config.map(placeholder),
    },
    Only: Services.map(({ Key }) => Key),
  };
}

async function createService(session: Session, { spec }: ServicePlan): Promise<void> {
  const { context, flags } = session;
  const [secrets, configs] = [await fileIds(session, 'secret'), await fileIds(session, 'config')];
  const container = spec.TaskTemplate.ContainerSpec;
  const ContainerSpec = {
    ...container,
    Secrets: container?.Secrets?.map((one) => ({
      ...one,
      SecretID: secrets.get(one.SecretName ?? ''),
    })),
    Configs: container?.Configs?.map((one) => ({
      ...one,
      ConfigID: configs.get(one.ConfigName ?? ''),
    })),
  };
  const body = { ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec } };
  const { Warnings } = await context.api.post<{ Warnings?: string[] | null }>('/services/create', {
    body,
    headers: await authHeaders(context, spec, flags),
  });
  say(session, ...(Warnings ?? []).map((text) => `WARNING: ${text}`));
}
