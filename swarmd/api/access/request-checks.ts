// Checks of the requests that a node's engine serves. The leader judges the others: manager/server/policies.ts.

import type { JsonReader } from '../../../common/formats/json/reader.ts';
import { judge, scopeOf } from '../../../manager/index.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { requireManager } from '../guards.ts';
import { readJson } from '../http/json-body.ts';
import { Query } from '../http/query.ts';
import type { Access } from './access.ts';
import type { Operation } from './operation.ts';
import type { Target } from './targets.ts';
import { checkUnreportedVolumes } from './unreported-volumes.ts';

/** Resolves with the violations. */
export async function checkRequest(
  access: Access,
  { action, right }: Operation,
  target: Target | undefined,
): Promise<string[]> {
  const { request } = access;
  switch (action) {
    case 'network.create':
      return localNetworkViolations(await readJson(request));
    case 'container.exec':
      if ((await readJson(request)).boolean('Privileged')) return ['the exec is privileged'];
      break;
    case 'service.run':
      // The leader judges the spec.
      return [];
    case 'container.kill':
      if (!target?.task?.oneOff) return ['it is not the container of a one-off job'];
      break;
    case 'container.top':
      if (new Query(request).string('ps_args')) return ['ps_args are passed to ps on the host'];
      break;
  }
  return right === 'exec' ? judgedTask(access, target) : [];
}

function localNetworkViolations(json: JsonReader): string[] {
  if (json.boolean('ConfigOnly')) return ['it is a config-only network'];
  if (json.object('ConfigFrom')?.string('Network'))
    return ["it takes its settings from a node's network"];
  return json.string('Driver') === 'overlay' ? [] : ['its driver is not overlay'];
}

/** A one-off job also gives access to the task whose network namespace it joined. */
async function judgedTask(access: Access, target: Target | undefined): Promise<string[]> {
  const task = target?.task;
  if (!task) return ['it is not the container of a task'];
  const violations = await judgedSpec(access, task);
  const joinedId = task.oneOff?.joinedContainerId;
  if (!joinedId || violations.length > 0) return violations;
  const joined = await requireManager(access.node).read((tx) =>
    tx
      .find('task', { nodeId: task.nodeId })
      .find(({ status }) => status?.container?.containerId === joinedId),
  );
  return joined
    ? judgedSpec(access, joined)
    : ['the task whose network namespace it joined no longer exists'];
}

/** A shell in a task has what its spec grants, so the caller must be allowed to deploy that spec. */
async function judgedSpec(access: Access, task: Task): Promise<string[]> {
  const spec = {
    ...ServiceSpec.fromPartial({}),
    annotations: task.serviceAnnotations,
    task: task.spec,
    // The attachments, since older specs have their networks outside the task spec.
    networks: task.networks.flatMap(({ network }) =>
      network && !network.spec?.ingress
        ? [{ target: network.id, aliases: [], addresses: [], driverAttachmentOpts: {} }]
        : [],
    ),
  };
  await checkUnreportedVolumes(access.request, `enter task ${task.id}`, () => [{ spec }]);
  return requireManager(access.node).read((tx) =>
    judge(scopeOf(tx, access.caller), { kind: 'service', spec, stored: spec }),
  );
}
