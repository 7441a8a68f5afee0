// Creates what services depend on. Batches may share an object, so one that exists by now is skipped.

import type { NetworkObject, NodeObject } from '../../../../common/api/docker/objects.ts';
import type { StackNetwork } from '../../../../common/api/stacks/stack.ts';
import { retryStale } from '../../../client/retry-stale.ts';
import { type FileKind, type FileObject, LABELS } from '../model.ts';
import type { ObjectPlan } from '../plan/objects.ts';
import type { Plan } from '../plan/plan.ts';
import type { Session } from '../session.ts';
import { readSecrets } from '../source/secrets.ts';

export async function labelNodes(
  { context: { api } }: Session,
  nodes: Plan['nodes'],
): Promise<void> {
  for (const { node, labels } of nodes) {
    if (Object.keys(labels).length === 0) continue;
    await retryStale(async () => {
      const { Spec, Version } = await api.get<NodeObject>(`/nodes/${node.ID}`);
      const body = { ...Spec, Labels: { ...Spec.Labels, ...labels } };
      await api.post(`/nodes/${node.ID}/update`, { body, query: { version: Version.Index } });
    });
  }
}

export async function createNetworks(
  { context: { api } }: Session,
  networks: readonly StackNetwork[],
): Promise<void> {
  const names = new Set((await api.get<NetworkObject[]>('/networks')).map(({ Name }) => Name));
  for (const body of networks) {
    if (!names.has(body.Name)) await api.post('/networks/create', { body });
    names.add(body.Name);
  }
}

export async function createObjects(session: Session, plan: ObjectPlan): Promise<void> {
  const { api } = session.context;
  const missing = async (kind: FileKind) => {
    const ids = await fileIds(session, kind);
    return plan[kind].filter(({ Spec }) => !ids.has(Spec.Name));
  };
  await createNetworks(session, plan.networks);
  for (const { Spec } of await missing('config')) await api.post('/configs/create', { body: Spec });
  const secrets = await missing('secret');
  const values = await readSecrets(session, secrets);
  for (const {
    ID,
    Spec: { Name, Labels },
  } of secrets) {
    const body = {
      Name,
      Labels: { ...Labels, [LABELS.origin]: ID },
      Data: values.get(ID)?.toString('base64'),
    };
    await api.post('/secrets/create', { body });
  }
}

/** The target's IDs by name. */
export async function fileIds({ context }: Session, kind: FileKind): Promise<Map<string, string>> {
  const files = await context.api.get<FileObject[]>(`/${kind}s`);
  return new Map(files.map(({ ID, Spec }) => [Spec.Name, ID]));
}
