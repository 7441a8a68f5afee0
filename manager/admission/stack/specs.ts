// Service specs as revisions hold them: networks, secrets and configs go by name, since ids do not
// survive the removal and re-creation that a rollback can bring.

import { STACK_IMAGE_LABEL } from '../../../common/api/stacks/stack.ts';
import { splitReference } from '../../../common/docker/images/reference.ts';
import { mapRouteSecrets } from '../../../common/edge/routes/secrets.ts';
import {
  type ContainerSpec,
  Placement,
  ServiceSpec,
  TaskSpec,
} from '../../../proto/gen/swarm/specs.ts';
import type { StackService } from '../../../proto/gen/swarm/stacks.ts';
import { findNetwork, networkName } from '../../model/networks/networks.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { isSameMessage } from '../../model/same-message.ts';
import { awake, withKeptCount } from '../../model/services/autoscale.ts';
import { replicasOf } from '../../model/specs/modes.ts';
import {
  mapContainers,
  withCredentialsOf,
  withKeptCredentials,
} from '../../model/specs/sidecars.ts';
import { containerOf, withContainer } from '../../model/specs/specs.ts';
import { endsManyWriters } from '../../model/volumes/many-writers.ts';
import type { FileKind, ObjectTypes, ReadTx } from '../../store/types.ts';
import { withSparePorts } from '../routes/old-tasks.ts';

type NamedKind = FileKind | 'service' | 'network';

export function findByName<K extends NamedKind>(
  tx: ReadTx,
  kind: K,
  name: string,
): ObjectTypes[K] | undefined {
  return tx.find(kind, { name })[0];
}

/** Replaces the id and name of each secret and config reference. */
export function mapFiles(
  container: ContainerSpec,
  map: (kind: FileKind, name: string) => { readonly id: string; readonly name: string },
): ContainerSpec {
  return {
    ...container,
    secrets: container.secrets.map((reference) => {
      const { id, name } = map('secret', reference.secretName);
      return { ...reference, secretId: id, secretName: name };
    }),
    configs: container.configs.map((reference) => {
      const { id, name } = map('config', reference.configName);
      return { ...reference, configId: id, configName: name };
    }),
  };
}

/** The spec without ids. */
export function byName(tx: ReadTx, spec: ServiceSpec): ServiceSpec {
  return withReferences(
    spec,
    () => '',
    (target) => {
      const network = findNetwork(tx, target);
      return network ? networkName(network) : target;
    },
  );
}

/** The inverse of `byName`. References to missing objects stay, for validation to report. */
export function byId(tx: ReadTx, spec: ServiceSpec): ServiceSpec {
  return withReferences(
    spec,
    (kind, name) => findByName(tx, kind, name)?.id ?? name,
    (target) => findNetwork(tx, target)?.id ?? target,
  );
}

/**
 * The spec that a deploy gives a service that has `current` now; both go by name. Keeps what a file
 * does not decide: `ForceUpdate`, a scaled number of replicas and the credentials of its registry.
 */
export function mergedSpec(
  { spec, keepsReplicas }: StackService,
  current: ServiceSpec | undefined,
): ServiceSpec {
  if (!spec?.task || !current?.task) return withKeptCount(spec as ServiceSpec, undefined);
  // The count may rely on many writers, so it ends with them, also in a rollback.
  const keepsCount = !replicasOf(current) || !endsManyWriters(current, spec);
  const keepsMode = keepsReplicas && keepsCount && current.mode?.$case === spec.mode?.$case;
  const task = { ...spec.task, forceUpdate: current.task.forceUpdate };
  const merged = withKeptCount(
    { ...spec, task, mode: keepsMode ? awake(current).mode : spec.mode },
    current,
  );
  const withAuth = withKeptCredentials(merged, current);
  // The orchestrator compares encodings, so another order of map keys would restart the tasks.
  const kept = withCredentialsOf(current, withAuth).task;
  const isSameTask = isSameMessage(TaskSpec, withAuth.task, kept);
  return withSparePorts(isSameTask ? { ...withAuth, task: kept } : withAuth, current);
}

/** Keeps the digest and platforms that the Docker CLI resolved, while the file names the same image. */
export function withResolvedImage(
  spec: ServiceSpec,
  current: ServiceSpec | undefined,
): ServiceSpec {
  const labelOf = (one: ServiceSpec | undefined) => one?.annotations?.labels[STACK_IMAGE_LABEL];
  const image = containerOf(current)?.image;
  if (!spec.task || image === undefined || labelOf(spec) !== labelOf(current)) return spec;
  const [wanted, stored] = [splitReference(containerOf(spec)?.image ?? ''), splitReference(image)];
  const isSameTag = (wanted.tag ?? 'latest') === (stored.tag ?? 'latest');
  if (wanted.name !== stored.name || !isSameTag) return spec;
  if (wanted.digest && wanted.digest !== stored.digest) return spec;
  const { placement } = spec.task;
  const platforms = current?.task?.placement?.platforms ?? [];
  if (platforms.length === 0 || placement?.platforms.length) return withContainer(spec, { image });
  const task = {
    ...spec.task,
    placement: { ...(placement ?? Placement.fromPartial({})), platforms },
  };
  return withContainer({ ...spec, task }, { image });
}

export function isSameSpec(a: ServiceSpec | undefined, b: ServiceSpec | undefined): boolean {
  return isSameMessage(ServiceSpec, a, b);
}

function withReferences(
  spec: ServiceSpec,
  fileId: (kind: FileKind, name: string) => string,
  network: (target: string) => string,
): ServiceSpec {
  const map = (configs: ServiceSpec['networks']) =>
    configs.map((config) => ({ ...config, target: network(config.target) }));
  const task = spec.task && { ...spec.task, networks: map(spec.task.networks) };
  const files = (container: ContainerSpec) =>
    mapFiles(container, (kind, name) => ({ id: fileId(kind, name), name }));
  const routes = routesOf(spec).map((route) =>
    mapRouteSecrets(route, ({ name }) => ({ name, id: fileId('secret', name) })),
  );
  const routing = spec.routing && { routes };
  return mapContainers({ ...spec, task, routing, networks: map(spec.networks) }, files);
}
