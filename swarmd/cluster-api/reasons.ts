import { append } from '../../common/base/group-by.ts';

/** Groups nodes by reason: `a, b: not enough memory; c: …`. */
export function reasonsByNode(
  reasons: readonly { readonly node: string; readonly reason: string }[],
): string {
  const nodes = new Map<string, string[]>();
  for (const { node, reason } of reasons) append(nodes, reason, node);
  return [...nodes].map(([reason, names]) => `${names.join(', ')}: ${reason}`).join('; ');
}
