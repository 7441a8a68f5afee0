// RabbitMQ and others find their data only under the name that wrote it.

import { type DataUse, expandSource, isWriting } from './data-uses.ts';
import type { Scope } from './scope.ts';
import type { Workload } from './workloads.ts';

/** In place of a path in `--skip-data`. */
export const HOSTNAME_DATA = 'hostname';

const NAME_VARIABLE = /^[^=]*NODE[._]?(NAME|ID)=/i;

/** The templates by which a writer is named after its node, each with the value that it had at the source. */
export function keptNames(
  { source, mapping, choices, blockers, notes }: Scope,
  workload: Workload,
  uses: readonly DataUse[],
): [string, string][] {
  const { name, spec, replicas } = workload;
  const reference = `${name}:${HOSTNAME_DATA}`;
  if (!uses.some(isWriting) || choices.skipData.includes(reference)) return [];
  const { Hostname = '', Env = [] } = spec.TaskTemplate.ContainerSpec ?? {};
  const templates = [Hostname, ...Env.filter((one) => NAME_VARIABLE.test(one))].filter(
    (one) => /\{\{.*\.Node\./.test(one) && !/\.Task\.(ID|Name)/.test(one),
  );
  return templates.flatMap((template): [string, string][] => {
    const [lost] = replicas.flatMap(({ slot, nodeId }) => {
      const before = expandSource(
        workload,
        template,
        slot,
        source.nodes.find(({ ID }) => ID === nodeId),
      );
      return before === expandSource(workload, template, slot, mapping.get(nodeId)) ? [] : before;
    });
    if (lost === undefined) return [];
    if (spec.Mode?.Replicated?.Replicas === 1) {
      notes.add(
        `${name} keeps ${lost} for ${template}, since its data may be filed under that name.`,
      );
      return [[template, lost]];
    }
    blockers.add(
      `the tasks of ${name} get other names from ${template}, and may not find their data. Give the new nodes the old host names; or, if the data does not depend on them, add --skip-data ${reference}`,
    );
    return [];
  });
}
