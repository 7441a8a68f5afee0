// Turns a non-admin's service update into the spec that the leader judges.

import { isAllowed } from '../../../common/api/access/roles.ts';
import type * as Api from '../../../common/api/docker/objects.ts';
import { splitDomain, splitReference } from '../../../common/docker/images/reference.ts';
import { diffSpecs } from '../../../common/workloads/spec-diff.ts';
import {
  containerOf,
  judge,
  lacksRight,
  outOfSequence,
  owningStack,
  refuseViolations,
  registryOf,
  scopeOf,
  withContainer,
  withOperatedFields,
} from '../../../manager/index.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { withDefaults } from '../convert/services/service-defaults.ts';
import { serviceSpecToApi } from '../convert/services/service-spec.ts';
import { requireManager } from '../guards.ts';
import type { Access } from './access.ts';
import { redactServiceSpec } from './redact.ts';

/** What scaling and a restart change. */
const OPERATED = /^(Mode\.|TaskTemplate\.ForceUpdate$)/;
/** Fields that a Docker client may not know, and then does not send back. */
const DROPPED = /\.(HostAddresses|PreferLocal|ProxyProtocol|Allow|SwapBytes|MemorySwappiness)$/;

export interface ServiceUpdate {
  readonly current: Service;
  readonly version: number;
  readonly spec: ServiceSpec;
  /** The stored spec whose registry credentials `spec` has; absent if the client sent its own. */
  readonly credentialsFrom?: ServiceSpec | undefined;
  /** The client sent no sidecars, so `spec` has the stored ones, with their hidden values. */
  readonly keepsSidecars?: boolean;
}

/**
 * A client that scales or restarts a service sends back what it read, redacted or respelled. Unless the
 * caller may deploy that spec, only the operated fields are taken from it.
 */
export function intendedSpec(
  { caller, node }: Access,
  { current, version, spec, credentialsFrom, keepsSidecars }: ServiceUpdate,
): ServiceSpec {
  const stored = current.spec as ServiceSpec;
  const name = stored.annotations?.name;
  // The result derives from `current`, so it must not replace a later spec.
  if (version > (current.meta?.version?.index ?? 0)) throw outOfSequence();
  const mayDeploy = isAllowed(caller, 'deploy', owningStack('service', current));
  const [changed] = changedFields(stored, spec, !mayDeploy).filter(
    (path) => !(keepsSidecars && path.startsWith('TaskTemplate.Sidecars[')),
  );
  const leaks = credentialViolations(spec, credentialsFrom);
  if (changed !== undefined) {
    if (!mayDeploy) throw lacksRight(caller, 'deploy', `change ${changed} of service ${name}`);
    refuseViolations(caller, `update service ${name}`, leaks);
    return spec;
  }
  const isDeployable =
    mayDeploy &&
    leaks.length === 0 &&
    requireManager(node).readLocal((tx) =>
      judge(scopeOf(tx, caller), {
        kind: 'service',
        spec: { ...spec, routing: stored.routing },
        stored,
      }),
    ).length === 0;
  return isDeployable ? spec : withOperatedFields(stored, spec);
}

/** The route copies stored credentials into `spec`, so the leader cannot tell them from the client's. */
function credentialViolations(spec: ServiceSpec, from: ServiceSpec | undefined): string[] {
  const source = containerOf(from);
  if (!source?.pullOptions?.registryAuth) return [];
  const registry = registryOf(source.image);
  if (registry === registryOf(containerOf(spec)?.image ?? '')) return [];
  return [
    `it would send the stored credentials of ${registry} to another registry (use --with-registry-auth)`,
  ];
}

/**
 * The fields that `sent` changes, besides scaling and a restart. It is compared with what the client can
 * read, so that the answer does not confirm a guess at a hidden value.
 */
function changedFields(stored: ServiceSpec, sent: ServiceSpec, isRedacted: boolean): string[] {
  const read = comparable(stored);
  return diffSpecs(isRedacted ? redactServiceSpec(read) : read, comparable(sent), { isSet })
    .filter(({ path, to }) => !OPERATED.test(path) && (to !== undefined || !DROPPED.test(path)))
    .map(({ path }) => path);
}

/** Clients fill in defaults. On every update, the Docker CLI also sorts ulimits and respells the image. */
function comparable(spec: ServiceSpec): Api.ServiceSpec {
  const { image = '', ulimits = [] } = containerOf(spec) ?? {};
  const { name, tag = 'latest', digest } = splitReference(image);
  const normalized = withContainer(spec, {
    image: JSON.stringify([splitDomain(name), tag, digest]),
    ulimits: ulimits.toSorted((a, b) => a.name.localeCompare(b.name)),
  });
  return serviceSpecToApi(withDefaults(normalized));
}

/** Go clients do not tell a zero value from an absent one. */
function isSet(value: unknown): boolean {
  return Array.isArray(value) ? value.length > 0 : Boolean(value);
}
