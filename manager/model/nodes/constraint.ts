import { SwarmError } from '../../../common/base/errors.ts';
import { contains, parseIp, parseSubnet } from '../../../common/net/cidr.ts';
import type { Node } from '../../../proto/gen/swarm/objects.ts';
import { NodeRole } from '../../../proto/gen/swarm/types.ts';

/** `key==value` or `key!=value`. */
export interface Constraint {
  readonly key: string;
  readonly operator: '==' | '!=';
  readonly value: string;
}

const KEY = /^[a-z_][a-z0-9\-_.]+$/i;
const VALUE = /^[a-z0-9:\-_\s.*()?+[\]\\^$|/]+$/i;

const NODE_LABEL = 'node.labels.';
const ENGINE_LABEL = 'engine.labels.';

const ATTRIBUTES: ReadonlyMap<string, (node: Node) => string> = new Map([
  ['node.id', ({ id }: Node) => id],
  ['node.hostname', ({ description }) => description?.hostname ?? ''],
  ['node.ip', ({ status }) => status?.addr ?? ''],
  ['node.role', ({ role }) => (role === NodeRole.MANAGER ? 'manager' : 'worker')],
  ['node.platform.os', ({ description }) => description?.platform?.os ?? ''],
  ['node.platform.arch', ({ description }) => description?.platform?.architecture ?? ''],
]);

/** The attributes that are not labels. */
export const ATTRIBUTE_NAMES: readonly string[] = [...ATTRIBUTES.keys()];

/** Throws SWM_INVALID_ARGUMENT for the first expression that is none. */
export function parseConstraints(expressions: readonly string[]): Constraint[] {
  return expressions.map(parse);
}

/** True when the node satisfies every constraint. */
export function matches(constraints: readonly Constraint[], node: Node): boolean {
  return constraints.every((constraint) => matchesOne(constraint, node));
}

/** The first constraint that the node does not satisfy. */
export function firstMismatch(
  constraints: readonly Constraint[],
  node: Node,
): Constraint | undefined {
  return constraints.find((constraint) => !matchesOne(constraint, node));
}

/** Whether nodes have something for a key, be it empty. */
export function isAttribute(key: string): boolean {
  return (
    ATTRIBUTES.has(key.toLowerCase()) ||
    [NODE_LABEL, ENGINE_LABEL].some((prefix) => afterPrefix(key, prefix) !== undefined)
  );
}

/** What the node has for a constraint's key; undefined for an unknown key. */
export function attributeOf(node: Node, key: string): string | undefined {
  const attribute = ATTRIBUTES.get(key.toLowerCase());
  if (attribute) return attribute(node);
  const { description, spec } = node;
  const nodeLabel = afterPrefix(key, NODE_LABEL);
  if (nodeLabel) return spec?.annotations?.labels[nodeLabel] ?? '';
  const engineLabel = afterPrefix(key, ENGINE_LABEL);
  if (engineLabel) return description?.engine?.labels[engineLabel] ?? '';
  return undefined;
}

export function formatConstraint({ key, operator, value }: Constraint): string {
  return `${key}${operator}${value}`;
}

/** Splits at the first `operator`, if any. Key and value are neither trimmed nor validated. */
export function splitConstraint(
  expression: string,
  operator: Constraint['operator'],
): Constraint | undefined {
  const at = expression.indexOf(operator);
  if (at < 0) return undefined;
  return { key: expression.slice(0, at), operator, value: expression.slice(at + operator.length) };
}

function parse(expression: string): Constraint {
  const parts = splitConstraint(expression, '==') ?? splitConstraint(expression, '!=');
  if (!parts) throw invalid('constraint expected one operator from ==, !=', expression);
  const { operator } = parts;
  const key = parts.key.trim();
  const value = parts.value.trim();
  if (!KEY.test(key)) throw invalid(`key '${key}' is invalid`, expression);
  if (!VALUE.test(value)) throw invalid(`value '${value}' is invalid`, expression);
  return { key, operator, value };
}

function invalid(message: string, expression: string): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', message, {
    hint: `Found in the constraint "${expression}"; one looks like node.labels.zone==a.`,
  });
}

/** The whole value is compared, without regard to case; an unknown key matches nothing. */
function matchesOne({ key, operator, value }: Constraint, node: Node): boolean {
  const actual = attributeOf(node, key);
  if (actual === undefined) return false;
  const equal =
    key.toLowerCase() === 'node.ip'
      ? matchesIp(actual, value)
      : actual.toLowerCase() === value.toLowerCase();
  return equal === undefined ? false : equal === (operator === '==');
}

/** Undefined, so no match with either operator, when one of them is not an address. */
function matchesIp(actual: string, value: string): boolean | undefined {
  const ip = parseIp(actual);
  if (!ip) return undefined;
  if (value.includes('/')) {
    const subnet = parseSubnet(value);
    return subnet && contains(subnet, ip);
  }
  const wanted = parseIp(value);
  return wanted && wanted.family === ip.family && wanted.value === ip.value;
}

/** Label names are case-sensitive, what stands before them is not. */
function afterPrefix(key: string, prefix: string): string | undefined {
  const has = key.length > prefix.length && key.toLowerCase().startsWith(prefix);
  return has ? key.slice(prefix.length) : undefined;
}
