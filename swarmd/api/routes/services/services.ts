import { isDeepStrictEqual } from 'node:util';
import type { FastifyRequest } from 'fastify';
import { isAllowed } from '../../../../common/api/access/roles.ts';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { RELEASES_FEATURE_LEVEL } from '../../../../common/api/workloads/releases.ts';
import { invalid } from '../../../../common/base/errors.ts';
import { isIngressPort, portText } from '../../../../common/edge/published-ports.ts';
import { ROUTE_LIFETIMES_FEATURE_LEVEL } from '../../../../common/edge/routes/route.ts';
import type { JsonReader } from '../../../../common/formats/json/reader.ts';
import { containersIn } from '../../../../common/workloads/tasks/containers.ts';
import {
  begunHandovers,
  containerOf,
  describeReleases,
  foreignWarnings,
  handoverDetails,
  imageOf,
  isFrozen,
  type ManagerApi,
  mapContainers,
  openedPortWarnings,
  pauseWarnings,
  type ReadTx,
  registryOf,
  releaseWarnings,
  replacedDataWarnings,
  requireLevel,
  serviceRollbackTarget,
  serviceWarnings,
  startAdvice,
  supportsLevel,
  updateDetail,
  withContainer,
  withKeptCredentials,
} from '../../../../manager/index.ts';
import {
  type PlanServiceRequest,
  UpdateServiceRequest_Rollback as Rollback,
} from '../../../../proto/gen/swarm/control.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import { restrictedAccess } from '../../access/access.ts';
import { intendedSpec } from '../../access/service-writes.ts';
import { checkUnreportedVolumes } from '../../access/unreported-volumes.ts';
import { annotate } from '../../audit/annotations.ts';
import type { ApiComponents, RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import { mountWarnings } from '../../convert/services/mount.ts';
import { serviceToApi } from '../../convert/services/service.ts';
import {
  checkPortCount,
  modeOf,
  modes,
  serviceSpecFromApi,
} from '../../convert/services/service-spec.ts';
import { runtimeOf } from '../../convert/services/task-spec-to-api.ts';
import { servicePlanToApi } from '../../convert/stacks/service-plan.ts';
import { requireManager } from '../../guards.ts';
import { fromManager } from '../../http/errors.ts';
import { Filters } from '../../http/filters.ts';
import { readJson } from '../../http/json-body.ts';
import { sendList } from '../../http/json-list.ts';
import type { ById } from '../../http/params.ts';
import { Query } from '../../http/query.ts';
import { registryAuthHeader } from '../../http/registry-auth.ts';
import { ignoredFieldWarnings } from '../../ignored-fields.ts';
import { lookUp } from '../../lookup.ts';
import type { SwarmNodeApi } from '../../node-api.ts';
import {
  ofService,
  type PortsInUse,
  portWarnings,
  reportedPortsInUse,
} from '../../ports-in-use.ts';
import { generatedName } from '../containers/generated-name.ts';
import { countTasks } from './counts.ts';
import { dockerRedeploy, isRedeploy } from './docker-redeploy.ts';
import {
  choosesOrder,
  stopFirstWarnings,
  withoutShownOrder,
  withShownOrder,
} from './docker-update-order.ts';
import type { Adapted } from './migrated-stack.ts';
import { resolveNetworks } from './networks.ts';

const FILTERS = ['id', 'label', 'mode', 'name', 'runtime'];
const WORDS = { mode: modes };

export const serviceRoutes: RouteGroup = (app, components) => {
  const { node } = components;

  app.get('/services', async (request, reply) => {
    const filters = new Filters(request, FILTERS, WORDS);
    const query = new Query(request);
    const insertDefaults = query.flag('insertDefaults');
    const withStatus = query.flag('status');
    const manager = requireManager(node);
    const services = await manager.read((tx) => [...tx.all('service')]);
    const inUse = manager.readLocal((tx) => reportedPortsInUse(tx));
    return sendList(reply, components, services, (service) => {
      if (!matches(filters, service)) return undefined;
      const count = (tx: ReadTx) => countTasks(tx, service);
      const counts = withStatus ? manager.readLocal(count) : undefined;
      // Validating every spec is too much for a list: it explains only why a service lacks tasks.
      const lacksTasks = manager.readLocal((tx) => isFrozen(tx, service.spec));
      const warnings = [
        ...(lacksTasks ? specWarnings(manager, service) : []),
        ...portWarnings(ofService(inUse, service)),
        ...pauseWarnings(service),
      ];
      const releases = describeReleases(service);
      return serviceToApi(service, { insertDefaults, releases, counts, warnings });
    });
  });

  app.get<ById>('/services/:id', async (request) => {
    const manager = requireManager(node);
    const insertDefaults = new Query(request).flag('insertDefaults');
    const service = await manager.read((tx) => lookUp(tx, 'service', request.params.id));
    const shown = { ...service, spec: service.spec && withShownOrder(request, service.spec) };
    const releases = describeReleases(service);
    return serviceToApi(shown, {
      insertDefaults,
      releases,
      warnings: warningsOf(manager, service),
    });
  });

  app.post('/services/create', async (request, reply) => {
    const manager = requireManager(node);
    const { create, notes } = await readCreation(components, manager, request);
    const { service } = await fromManager(controlFor(manager, request).createService(create));
    annotate(request, { Detail: handoverDetails(begunHandovers(undefined, service)).join(', ') });
    return reply.code(201).send({ ID: service.id, Warnings: answered(manager, service, notes) });
  });

  app.post<ById>('/services/:id/update', async (request) => {
    const manager = requireManager(node);
    const { update, current, notes } = await readUpdate(components, manager, request);
    const { service } = await fromManager(controlFor(manager, request).updateService(update));
    annotate(request, { Detail: updateDetail(current, service) });
    const ofRelease = releaseWarnings(current, service, update);
    return {
      Warnings: answered(
        manager,
        service,
        { ...notes, warnings: [...notes.warnings, ...ofRelease] },
        current,
      ),
    };
  });

  app.post<ById>('/services/:id/promote', async (request, reply) => {
    const manager = requireManager(node);
    const { id } = await manager.read((tx) => lookUp(tx, 'service', request.params.id));
    await controlFor(manager, request).promoteService({ serviceId: id });
    return reply.code(204).send();
  });

  app.post('/services/plan', async (request) => {
    const manager = requireManager(node);
    return plan(manager, request, await readCreation(components, manager, request));
  });

  app.post<ById>('/services/:id/plan', async (request) => {
    const manager = requireManager(node);
    return plan(manager, request, await readUpdate(components, manager, request));
  });

  app.delete<ById>('/services/:id', async (request, reply) => {
    const manager = requireManager(node);
    const { id } = await manager.read((tx) => lookUp(tx, 'service', request.params.id));
    await fromManager(controlFor(manager, request).removeService({ id }));
    return reply.send();
  });
};

/** The warnings about a request that only the receiving manager can give. */
interface RequestNotes {
  readonly inUse: PortsInUse;
  readonly warnings: readonly string[];
  readonly isOrderChosen: boolean;
}

async function plan(
  manager: ManagerApi,
  request: FastifyRequest,
  { create, update, notes }: PlanServiceRequest & { readonly notes: RequestNotes },
) {
  return servicePlanToApi(await controlFor(manager, request).planService({ create, update }), {
    warnings: [...portWarnings(notes.inUse), ...notes.warnings],
    hasRegistryAuth: Boolean(registryAuthHeader(request)),
  });
}

async function readSpec(
  manager: ManagerApi,
  request: FastifyRequest,
  json: JsonReader,
  current?: Service,
): Promise<Adapted> {
  const spec = serviceSpecFromApi(json);
  const stack = spec.annotations?.labels[STACK_LABEL];
  const caller = restrictedAccess(request)?.caller;
  // Only the stack's deployers may learn what its migration record says.
  if (!stack || !isRedeploy(json) || (caller && !isAllowed(caller, 'deploy', stack)))
    return { spec, warnings: [] };
  const { adaptToMigration } = await import('./migrated-stack.ts');
  return manager.read((tx) => adaptToMigration(tx, stack, spec, current?.spec));
}

async function readCreation(
  components: ApiComponents,
  manager: ManagerApi,
  request: FastifyRequest,
) {
  const { node, random } = components;
  const json = await readJson(request);
  checkPortCount(json);
  const migrated = await readSpec(manager, request, json);
  const spec = await resolve(node, manager, migrated.spec);
  const { annotations } = spec;
  const named = annotations?.name
    ? spec
    : { ...spec, annotations: { ...annotations!, name: generatedName(random) } };
  if (named !== spec) annotate(request, { Object: named.annotations?.name });
  const registryAuth = registryAuthHeader(request);
  const complete = registryAuth ? withRegistryAuth(named, registryAuth) : named;
  await checkUnreportedVolumes(request, `create service ${named.annotations?.name}`, () => [
    { spec: complete },
  ]);
  const inUse = await hostListeners(components, request, spec);
  const warnings = [
    ...ownerWarnings(manager, spec),
    ...migrated.warnings,
    ...bodyWarnings('POST /services/create', json),
  ];
  const notes = { inUse, warnings, isOrderChosen: choosesOrder(request, json) };
  return { create: { spec: complete, ...takesRoutes(request) }, notes };
}

async function readUpdate(
  components: ApiComponents,
  manager: ManagerApi,
  request: FastifyRequest<ById>,
) {
  const { node } = components;
  const query = new Query(request);
  const version = query.version('service');
  const rollback = rollbackOf(query.string('rollback'));
  const options = releaseOptions(manager, query);
  const json = await readJson(request);
  const current = await manager.read((tx) => lookUp(tx, 'service', request.params.id));
  checkPortCount(json, current.spec);
  const migrated = await readSpec(manager, request, json, current);
  const given = withoutShownOrder(request, migrated.spec, current.spec);
  const recordsLabels = manager.readLocal((tx) => supportsLevel(tx, ROUTE_LIFETIMES_FEATURE_LEVEL));
  const redeploy = recordsLabels && !rollback ? dockerRedeploy(json, given, current) : undefined;
  const spec = await resolve(node, manager, redeploy?.spec ?? given);
  const registryAuth = registryAuthHeader(request);
  const credentialsFrom = registryAuth
    ? undefined
    : credentialsSource(current, query.string('registryAuthFrom'));
  // Docker clients drop the field.
  const keepsSidecars = !json.object('TaskTemplate')?.has('Sidecars');
  const whole =
    keepsSidecars && spec.task
      ? { ...spec, task: { ...spec.task, sidecars: current.spec?.task?.sidecars } }
      : spec;
  const kept = withKeptCredentials(whole, credentialsFrom ?? current.spec);
  const sent = registryAuth
    ? withRegistryAuth(kept, registryAuth)
    : withContainer(kept, { pullOptions: containerOf(credentialsFrom)?.pullOptions });
  const access = restrictedAccess(request);
  const complete =
    access && !rollback
      ? intendedSpec(access, { current, version, spec: sent, credentialsFrom, keepsSidecars })
      : sent;
  await checkUnreportedVolumes(request, `update service ${spec.annotations?.name}`, () => {
    if (rollback)
      return [
        { spec: serviceRollbackTarget(current, options.restoresRelease)?.spec, held: current.spec },
      ];
    return isDeepStrictEqual(containersIn(complete.task), containersIn(current.spec?.task))
      ? []
      : [{ spec: complete }];
  });
  const inUse = await hostListeners(components, request, spec, current);
  const warnings = [
    ...ownerWarnings(manager, spec),
    ...migrated.warnings,
    ...bodyWarnings('POST /services/{id}/update', json),
    ...(redeploy?.warnings ?? []),
  ];
  const update = {
    serviceId: current.id,
    version: { index: version },
    spec: complete,
    rollback: rollback ? Rollback.PREVIOUS : Rollback.NONE,
    ...(query.flag('restoreAccess') && { restoresAccess: true }),
    ...options,
    isRedeploy: isRedeploy(json),
    ...(redeploy && { literalLabels: { ids: redeploy.literal } }),
    ...takesRoutes(request),
  };
  const isOrderChosen = rollback || choosesOrder(request, json);
  return { update, current, notes: { inUse, warnings, isOrderChosen } };
}

/** An older leader would ignore them, in a plan too. */
function releaseOptions(
  manager: ManagerApi,
  query: Query,
): { restoresRelease?: true; skipsResponseCheck?: true } {
  const restoresRelease = query.string('rollback') === 'release';
  if (!restoresRelease && !query.flag('skipResponseCheck')) return {};
  const name = restoresRelease
    ? 'a rollback to the earlier release'
    : 'skipping the response check';
  manager.readLocal((tx) =>
    requireLevel(tx, { name, level: RELEASES_FEATURE_LEVEL, scope: 'managers' }),
  );
  return restoresRelease ? { restoresRelease } : { skipsResponseCheck: true };
}

function takesRoutes(request: FastifyRequest): { takesRoutes?: true } {
  return new Query(request).flag('takeRoutes') ? { takesRoutes: true } : {};
}

/** The header has the credentials for the registry of the main container. */
function withRegistryAuth(spec: ServiceSpec, registryAuth: string): ServiceSpec {
  const registry = registryOf(imageOf(spec.task));
  return mapContainers(spec, ({ image }) =>
    registryOf(image) === registry ? { pullOptions: { registryAuth } } : {},
  );
}

/** Asked before the spec is stored: afterwards, the listener may be swarmd's own. */
async function hostListeners(
  { findHostListeners }: ApiComponents,
  request: FastifyRequest,
  spec: ServiceSpec,
  current?: Service,
): Promise<PortsInUse> {
  const published = new Set(current?.endpoint?.ports.map(portText));
  const added = (spec.endpoint?.ports ?? []).filter(
    (port) => isIngressPort(port) && port.publishedPort > 0 && !published.has(portText(port)),
  );
  return (added.length > 0 && (await findHostListeners?.(request, added))) || new Map();
}

function warningsOf(
  manager: ManagerApi,
  service: Service,
  found: PortsInUse = new Map(),
): string[] {
  const reported = manager.readLocal((tx) => ofService(reportedPortsInUse(tx), service));
  return [
    ...(service.stopped ? [`the service is stopped. ${startAdvice(service).advice}`] : []),
    ...specWarnings(manager, service),
    ...portWarnings(new Map([...reported, ...found])),
  ];
}

/** For `docker stack deploy`. Asked before the spec is stored, since only a new use is reported. */
function ownerWarnings(manager: ManagerApi, spec: ServiceSpec): string[] {
  const stack = spec.annotations?.labels[STACK_LABEL];
  return stack ? manager.readLocal((tx) => foreignWarnings(tx, stack, { spec })) : [];
}

function specWarnings(manager: ManagerApi, { spec }: Service): string[] {
  return manager.readLocal((tx) => serviceWarnings(tx, spec));
}

function bodyWarnings(route: string, json: JsonReader): string[] {
  const mounts = json.object('TaskTemplate')?.object('ContainerSpec')?.objects('Mounts') ?? [];
  return [...mountWarnings(mounts), ...ignoredFieldWarnings(route, json)];
}

/** `Warnings` of a response: null for none, as in Docker. */
function answered(
  manager: ManagerApi,
  service: Service,
  notes: RequestNotes,
  before?: Service,
): string[] | null {
  const opened = manager.readLocal((tx) =>
    openedPortWarnings(tx, [before?.spec], 'service')(service.spec),
  );
  const replaced = manager.readLocal((tx) => replacedDataWarnings(tx, before, service));
  const warnings = [
    ...replaced,
    ...warningsOf(manager, service, notes.inUse),
    ...opened,
    ...(notes.isOrderChosen ? [] : stopFirstWarnings(service, before)),
    ...notes.warnings,
  ];
  return warnings.length > 0 ? warnings : null;
}

function rollbackOf(option: string): boolean {
  if (option === 'previous' || option === 'release') return true;
  if (option === '' || option === 'none') return false;
  throw invalid(`unrecognized rollback option ${option}`);
}

/** Credentials are never shown, so an update without any keeps those of the spec it says. */
function credentialsSource(service: Service, from: string): ServiceSpec {
  if (from !== '' && from !== 'spec' && from !== 'previous-spec') {
    throw invalid(`unsupported registryAuthFrom value: "${from}"`);
  }
  const spec = from === 'previous-spec' ? service.previousSpec : service.spec;
  if (!spec) throw invalid('service does not have a previous spec');
  return spec;
}

async function resolve(node: SwarmNodeApi, manager: ManagerApi, spec: ServiceSpec) {
  const attachments = [...(spec.task?.networks ?? []), ...spec.networks];
  if (attachments.length === 0) return spec;
  const local = node.netdriver.localNetworks();
  return manager.read((tx: ReadTx) => resolveNetworks(tx, local, spec));
}

function matches(filters: Filters, { id, spec }: Service): boolean {
  return (
    filters.prefix('id', id) &&
    filters.prefix('name', spec?.annotations?.name ?? '') &&
    filters.is('mode', modeOf(spec)) &&
    filters.is('runtime', runtimeOf(spec?.task)) &&
    filters.swarmLabels('label', spec?.annotations?.labels ?? {})
  );
}
