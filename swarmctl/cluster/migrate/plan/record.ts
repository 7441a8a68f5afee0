// What a batch adapts in its stacks, for their later deploys.

import type { Mount } from '../../../../common/api/docker/service-spec.ts';
import { cleanPath } from '../../../../common/data/names.ts';
import { SWARMD_SOCKET } from '../../../../common/stacks/migrated-mounts.ts';
import type {
  MigratedBind,
  MigratedService,
  MigrationRecord,
} from '../../../../common/stacks/migration-record.ts';
import { hostnameOf } from '../model.ts';
import type { Member } from './data-uses.ts';
import { mapConstraint } from './nodes.ts';
import { releaseDigest } from './releases.ts';
import type { Scope } from './scope.ts';
import { unique } from './scope.ts';
import { type ServicePlan, socketMounts, staysOnEngine } from './services.ts';
import { constraintsOf, pathOf } from './workloads.ts';

/** By stack. Keeps what earlier runs recorded of other services. */
export function planRecords(
  scope: Scope,
  members: readonly Member[],
  pending: readonly Member[],
  plans: readonly ServicePlan[],
): Map<string, MigrationRecord> {
  const { source, target } = scope;
  const records = new Map<string, MigrationRecord>();
  for (const stack of unique(members.flatMap(({ workload }) => workload.stack ?? []))) {
    const own = pending.filter(({ workload }) => workload.stack === stack);
    const earlier = target.records.get(stack);
    if (!earlier && own.length === 0) continue;
    const isOther = (name: string) => !own.some(({ workload }) => workload.name === name);
    records.set(stack, {
      origin: source.cluster.ID,
      directory: source.project?.directory,
      pins: staysOnEngine(scope) ? (earlier?.pins ?? enginePins(scope)) : undefined,
      binds: [
        ...(earlier?.binds ?? []).filter(({ service }) => isOther(service)),
        ...own.flatMap(bindsOf),
      ],
      services: [
        ...(earlier?.services ?? []).filter(({ name }) => isOther(name)),
        ...own.map((member) => serviceOf(scope, member, plans)),
      ],
    });
  }
  return records;
}

function enginePins({ mapping, notes }: Scope): string[] {
  return [...mapping.values()].map((node) => {
    notes.add(
      `the services stay on ${hostnameOf(node)}, so that a proxy finds them through that node's socket. A constraint of your own frees one.`,
    );
    return `node.id==${node.ID}`;
  });
}

function bindsOf({ workload, uses }: Member): MigratedBind[] {
  const entry = (mount: Mount, to: MigratedBind['to']): MigratedBind => ({
    service: workload.name,
    target: pathOf(mount),
    source: cleanPath(mount.Source ?? ''),
    to,
  });
  const binds = [
    ...socketMounts(workload.spec).map((mount) => entry(mount, { hostPath: SWARMD_SOCKET })),
    ...uses
      .filter(({ mount }) => mount.Type === 'bind')
      .map(({ mount, bind }) => entry(mount, bind?.copy ?? { hostPath: mount.Source ?? '' })),
  ];
  // Replicas repeat their service's mounts.
  return [...new Map(binds.map((bind) => [bind.target, bind])).values()];
}

function serviceOf(
  scope: Scope,
  { workload, uses }: Member,
  plans: readonly ServicePlan[],
): MigratedService {
  const { name, spec, state } = workload;
  const { pins = [], names } = plans.find((plan) => plan.workload === workload) ?? {};
  return {
    name,
    constraints: constraintsOf(spec)
      .map((one) => [one, mapConstraint(scope, one)] as const)
      .filter(([from, to]) => from !== to),
    pins,
    names,
    anonymous: unique(uses.filter((use) => use.isAnonymous).map(({ mount }) => pathOf(mount))),
    ...(!scope.source.project && {
      isFinished: state === 'finished',
      release: { source: releaseDigest(spec) },
    }),
  };
}
