import type { NodeAudit } from '../../audit/cluster-reader.ts';
import type { AuditQuery, AuditResult } from '../../audit/query.ts';
import type { ClusterCall } from '../../node-rpc/cluster-call.ts';
import { AUDIT_PATH } from '../../node-rpc/protocol.ts';

/** A filter that matches little makes a node scan its whole log. */
const TIMEOUT_MS = 5_000;

/** Queries the audit logs of all other nodes. Needs no quorum. */
export async function readRemoteAudit(
  call: ClusterCall,
  queryFor: (nodeId: string) => AuditQuery,
): Promise<NodeAudit[]> {
  const { answers, unreachable } = await call.askAll(
    ({ id }) => ({
      path: `${AUDIT_PATH}?${new URLSearchParams({ query: JSON.stringify(queryFor(id)) })}`,
      timeoutMs: TIMEOUT_MS,
      // Without a quorum, the stored state of a node is stale.
      isForDown: true,
    }),
    call.nodes.filter(({ id }) => id !== call.own.id),
  );
  return [
    ...answers.map(({ node: { id, name }, status, json }) =>
      status === 200
        ? { id, name, result: json as AuditResult }
        : { id, name, error: 'its release has no audit log' },
    ),
    ...unreachable.map(({ node: { id, name }, reason }) => ({
      id,
      name,
      error: `its records are missing, except for changes to the swarm: ${reason}`,
    })),
  ];
}
