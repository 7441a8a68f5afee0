// Applies the field tables to the responses of a caller who is not an admin.

import type { ServiceSpec } from '../../../common/api/docker/objects.ts';
import type { RevisionSpec } from '../../../common/api/stacks/stack.ts';
import type { ResponseFilter } from '../http/response-filter.ts';
import type { Access } from './access.ts';
import { BACKUP_FIELDS } from './fields/backups.ts';
import { CLUSTER_FIELDS } from './fields/cluster.ts';
import { ENGINE_FIELDS } from './fields/engine.ts';
import { ROUTE_FIELDS } from './fields/routes.ts';
import { serviceSpec } from './fields/specs.ts';
import { compile, type Fields, type Reader, type Rule } from './fields/table.ts';
import { WORKLOAD_FIELDS } from './fields/workloads.ts';

export const SHAPES = {
  ...WORKLOAD_FIELDS,
  ...CLUSTER_FIELDS,
  ...ROUTE_FIELDS,
  ...BACKUP_FIELDS,
  ...ENGINE_FIELDS,
  /** A response without JSON fields. */
  none: '',
} as const;

export type Shape = keyof typeof SHAPES;

const VIEWER: Reader = {
  caller: { Name: '', Role: 'viewer', Via: 'token' },
  ref: '',
  view: () => undefined,
};

const rules = new Map<Fields, Rule | undefined>();

/** Redacts an object of that shape, or a list of them. Undefined if all of its fields are public. */
export function redactor(
  shape: Shape,
  { caller, node }: Pick<Access, 'caller' | 'node'>,
  ref = '',
): ResponseFilter | undefined {
  const rule = ruleOf(SHAPES[shape]);
  const reader: Reader = { caller, ref, view: (read) => node.manager?.readLocal(read) };
  return rule && ((value) => rule(value, reader));
}

export function redactServiceSpec(spec: ServiceSpec): ServiceSpec {
  return ruleOf(serviceSpec)?.(spec, VIEWER) as ServiceSpec;
}

export function redactRevisionSpec(spec: RevisionSpec): RevisionSpec {
  return ruleOf(SHAPES.revisionSpec)?.(spec, VIEWER) as RevisionSpec;
}

/** Compiles each table once, on first use. */
export function ruleOf(fields: Fields): Rule | undefined {
  if (!rules.has(fields)) rules.set(fields, compile(fields));
  return rules.get(fields);
}
