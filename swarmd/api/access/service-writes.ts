// What a caller who is not an admin may store as a service.

import { isAllowed } from '../../../common/access.ts';
import type * as Api from '../../../common/docker/api-types.ts';
import { splitDomain, splitReference } from '../../../common/docker/image-reference.ts';
import { diffSpecs } from '../../../common/docker/spec-diff.ts';
import {
  containerOf,
  judge,
  judgeRollback,
  outOfSequence,
  type Subject,
  stackOf,
  withContainer,
} from '../../../manager/index.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { withDefaults } from '../convert/service-defaults.ts';
import { serviceSpecToApi } from '../convert/service-spec.ts';
import { type Access, lacksRight, refuseViolations, scopeFor } from './access.ts';
import { redactServiceSpec } from './redact.ts';

/** What scaling and a restart change. */
const OPERATED = /^(Mode\.|TaskTemplate\.ForceUpdate$)/;
/** Fields that a Docker client may not know, and then does not send back. */
const DROPPED = /\.(HostAddresses|PreferLocal|ProxyProtocol|SwapBytes|MemorySwappiness)$/;

export async function authorizeServiceCreate(access: Access, spec: ServiceSpec): Promise<void> {
  const subject: Subject = { kind: 'service', spec };
  const violations = judge(await scopeFor(access, [subject]), subject);
  refuseViolations(access.caller, `create service ${spec.annotations?.name}`, violations);
}

export interface ServiceUpdate {
  readonly current: Service;
  readonly version: number;
  readonly spec: ServiceSpec;
  readonly rollback: boolean;
  /** The stored spec whose registry credentials `spec` has; absent if the client sent its own. */
  readonly credentialsFrom?: ServiceSpec | undefined;
}

/** Resolves with the spec to store. */
export async function authorizeServiceUpdate(
  access: Access,
  { current, version, spec, rollback, credentialsFrom }: ServiceUpdate,
): Promise<ServiceSpec> {
  const { caller } = access;
  const stored = current.spec as ServiceSpec;
  const name = stored.annotations?.name;
  // The leader would apply a later version to a spec that was not judged.
  if (version > (current.meta?.version?.index ?? 0)) throw outOfSequence();
  if (rollback) {
    const from: Subject = { kind: 'service', spec: stored, stored };
    const to: Subject = { kind: 'service', spec: current.previousSpec ?? stored, stored };
    const violations = judgeRollback(await scopeFor(access, [from, to]), from, to);
    refuseViolations(caller, `roll back service ${name}`, violations);
    return spec;
  }

  const mayDeploy = isAllowed(caller, 'deploy', stackOf('service', current));
  const changed = changedFields(stored, spec, !mayDeploy);
  if (mayDeploy) {
    const subject: Subject = { kind: 'service', spec, stored, credentialsFrom };
    const violations = judge(await scopeFor(access, [subject]), subject);
    if (violations.length === 0) return spec;
    if (changed.length > 0) refuseViolations(caller, `update service ${name}`, violations);
  } else if (changed.length > 0) {
    throw lacksRight(caller, 'deploy', `change ${changed[0]} of service ${name}`);
  }
  // The client sent back what it read, which may be redacted: take only these two fields from it.
  const task = stored.task && { ...stored.task, forceUpdate: spec.task?.forceUpdate ?? 0 };
  return { ...stored, mode: spec.mode, task };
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
