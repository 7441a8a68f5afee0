// Checks of requests that a manager may proxy, and that the guard therefore makes before any handler.
// Services and stacks are judged on the specs that their handlers store: service-writes.ts, stack-writes.ts.
import { STACK_LABEL } from '../../../common/docker/api-stack.ts';
import { judge, type Subject } from '../../../manager/index.ts';
import { type ConfigSpec, type SecretSpec, ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { networkSpecFromApi } from '../convert/network.ts';
import { configSpecFromApi, secretSpecFromApi } from '../convert/secret.ts';
import { readJson } from '../http/json-body.ts';
import { Query } from '../http/query.ts';
import { type Access, scopeFor } from './access.ts';
import { fileRemovalViolations, stackRemovalViolations } from './file-removals.ts';
import type { Operation } from './operation.ts';
import type { Target } from './targets.ts';

/** Resolves with the violations. */
export async function checkRequest(
  access: Access,
  { action, ref, right }: Operation,
  target: Target | undefined,
): Promise<string[]> {
  const { request } = access;
  switch (action) {
    case 'network.create': {
      const json = await readJson(request);
      if (json.boolean('ConfigOnly')) return ['it is a config-only network'];
      return judged(access, { kind: 'network', spec: networkSpecFromApi(json) });
    }
    case 'secret.create':
    case 'secret.update':
      return judgedFile(access, 'secret', secretSpecFromApi(await readJson(request)), target);
    case 'config.create':
    case 'config.update':
      return judgedFile(access, 'config', configSpecFromApi(await readJson(request)), target);
    case 'secret.remove':
      return fileRemovalViolations(access, 'secret', target?.id ?? '');
    case 'config.remove':
      return fileRemovalViolations(access, 'config', target?.id ?? '');
    case 'stack.remove':
      return stackRemovalViolations(access, ref);
    case 'container.exec':
      if ((await readJson(request)).boolean('Privileged')) return ['the exec is privileged'];
      break;
    case 'container.top':
      if (new Query(request).string('ps_args')) return ['ps_args are passed to ps on the host'];
      break;
  }
  return right === 'exec' ? judgedTask(access, target) : [];
}

async function judgedFile(
  access: Access,
  kind: 'secret' | 'config',
  spec: SecretSpec | ConfigSpec,
  target: Target | undefined,
): Promise<string[]> {
  const id = target?.id;
  const violations = await judged(access, { kind, id, spec });
  if (id === undefined || spec.annotations?.labels[STACK_LABEL] === target?.stack)
    return violations;
  // It would be removed with its new stack.
  return [...violations, ...(await fileRemovalViolations(access, kind, id))];
}

/** A shell in a task has what its spec grants, so the caller must be allowed to deploy that spec. */
async function judgedTask(access: Access, target: Target | undefined): Promise<string[]> {
  const task = target?.task;
  if (!task) return ['it is not the container of a task'];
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
  return judged(access, { kind: 'service', spec, stored: spec });
}

async function judged(access: Access, subject: Subject): Promise<string[]> {
  return judge(await scopeFor(access, [subject]), subject);
}
