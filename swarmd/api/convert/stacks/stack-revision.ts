// The content of a stored revision, and the differences between two.

import type * as Api from '../../../../common/api/stacks/stack.ts';
import type { Steps } from '../../../../common/async/time-slices.ts';
import { compact } from '../../../../common/base/compact.ts';
import { stringifyJson } from '../../../../common/formats/json/exact.ts';
import { HIDDEN } from '../../../../common/workloads/hidden-values.ts';
import { nameOf } from '../../../../manager/index.ts';
import type { NetworkSpec } from '../../../../proto/gen/swarm/specs.ts';
import {
  StackEntry_Action as Action,
  StackDependency_Condition as Condition,
  StackChange,
  type StackContent,
  type StackDependency,
  type StackService,
} from '../../../../proto/gen/swarm/stacks.ts';
import { nonEmptyList } from '../common.ts';
import { containerSpecToApi } from '../services/container-spec-to-api.ts';
import { serviceSpecToApi } from '../services/service-spec.ts';
import { stackChangeToApi } from './stack-changes.ts';

/** `idOf` finds the service that has a name now. */
export function* revisionSpecToApi(
  Revision: number,
  content: StackContent,
  idOf: (name: string) => string | undefined,
): Steps<Api.RevisionSpec> {
  const Services: Api.RevisionService[] = [];
  for (const [name, { key, spec, dependsOn, preStart }] of servicesOf(content)) {
    if (!spec) continue;
    Services.push({
      ...compact({ Key: key, ID: idOf(name) }),
      Spec: serviceSpecToApi(spec),
      ...nonEmptyList('DependsOn', dependsOn.map(dependencyToApi)),
      ...nonEmptyList('PreStart', preStart.map(containerSpecToApi)),
    });
    yield;
  }
  return {
    Revision,
    Services,
    Networks: content.networks.map(networkToApi),
    Secrets: namesOf(content, 'secret'),
    Configs: namesOf(content, 'config'),
  };
}

export function* changesBetween(from: StackContent, to: StackContent): Steps<Api.StackChange[]> {
  const changes: Api.StackChange[] = [];
  for (const Kind of ['network', 'secret', 'config', 'service'] as const) {
    const [before, after] = [new Set(namesOf(from, Kind)), new Set(namesOf(to, Kind))];
    for (const Name of new Set([...before, ...after])) {
      if (before.has(Name) === after.has(Name)) continue;
      changes.push({ Kind, Name, Action: after.has(Name) ? 'create' : 'remove' });
    }
  }
  const earlier = servicesOf(from);
  for (const [name, after] of servicesOf(to)) {
    const before = earlier.get(name);
    if (!before) continue;
    const change = stackChangeToApi({
      ...StackChange.fromPartial({ kind: 'service', name, action: 'update' }),
      before: before.spec,
      after: after.spec,
    });
    const isRecorded = isOnlyRecorded(from, before) || isOnlyRecorded(to, after);
    const Fields = [...(change.Fields ?? []), ...(isRecorded ? [] : rolloutChanges(before, after))];
    if (Fields.length > 0) changes.push({ ...change, Fields });
    yield;
  }
  return changes;
}

/** A revision lacks the dependencies and steps of a service that its deploy skipped. */
function isOnlyRecorded({ entries }: StackContent, service: StackService): boolean {
  return entries.some((entry) => entry.service === service && entry.action === Action.KEEP);
}

/** The settings that are outside the service's spec. */
function rolloutChanges(before: StackService, after: StackService): Api.FieldChange[] {
  const dependencies = ({ dependsOn }: StackService) =>
    dependsOn
      .map(dependencyToApi)
      .map(({ Key, Condition, Optional, Restart }) => {
        const terms = [Condition, Optional && 'optional', Restart && 'restart'];
        return `${Key} (${terms.filter(Boolean).join(', ')})`;
      })
      .join(', ');
  // Steps inherit the service's environment, whose changes are listed already.
  const steps = ({ preStart }: StackService) =>
    preStart.map(({ image, args }) => [image, ...args].join(' ').trim()).join('; ');
  const ownValues = ({ preStart, spec }: StackService) => {
    const inherited = new Set(spec && serviceSpecToApi(spec).TaskTemplate.ContainerSpec?.Env);
    return stringifyJson(preStart.flatMap(({ env }) => env.filter((one) => !inherited.has(one))));
  };
  const field = (Path: string, text: (service: StackService) => string): Api.FieldChange[] => {
    const [From, To] = [text(before) || undefined, text(after) || undefined];
    return From === To ? [] : [compact({ Path, From, To })];
  };
  const changesValues = before.preStart.length > 0 && ownValues(before) !== ownValues(after);
  return [
    ...field('depends_on', dependencies),
    ...field('pre_start', steps),
    ...(changesValues ? [{ Path: 'pre_start.environment', From: HIDDEN, To: HIDDEN }] : []),
  ];
}

function servicesOf({ entries }: StackContent): Map<string, StackService> {
  return new Map(
    entries.flatMap(({ service }) => (service ? [[nameOf(service.spec), service]] : [])),
  );
}

function namesOf(content: StackContent, kind: Api.StackChange['Kind']): string[] {
  if (kind === 'service') return [...servicesOf(content).keys()];
  if (kind === 'network') return content.networks.map(nameOf);
  return content.files.filter((file) => file.kind === kind).map(({ name }) => name);
}

function dependencyToApi(dependency: StackDependency): Api.StackDependency {
  return compact({
    Key: dependency.key,
    Condition: Condition[dependency.condition].toLowerCase() as Api.StackDependency['Condition'],
    Optional: dependency.isOptional || undefined,
    Restart: dependency.restarts || undefined,
  });
}

function networkToApi(spec: NetworkSpec): Api.StackNetwork {
  const pools = (spec.ipam?.configs ?? []).map(({ subnet, range, gateway, reserved }) => ({
    Subnet: subnet,
    IPRange: range,
    Gateway: gateway,
    AuxiliaryAddresses: reserved,
  }));
  return {
    Name: nameOf(spec),
    Driver: spec.driverConfig?.name || 'overlay',
    Options: spec.driverConfig?.options ?? {},
    Labels: spec.annotations?.labels ?? {},
    Internal: spec.internal,
    Attachable: spec.attachable,
    EnableIPv4: !spec.ipv4Disabled,
    EnableIPv6: spec.ipv6Enabled,
    IPAM: { Options: spec.ipam?.driver?.options ?? {}, Config: pools },
  };
}
