import { grantKeyOf } from '../../common/system/crypto/grants.ts';
import type { NetDriverApi } from '../../netdriver/index.ts';
import type { NetworkAttachment, Task } from '../../proto/gen/swarm/objects.ts';

/** The task with the grants that the node was given before, where a manager left them out. */
export function withHeldGrants(task: Task, held: Task | undefined): Task {
  if (!held || !lacksGrant(task)) return task;
  const grants = new Map(held.networks.map(({ network, grant }) => [network?.id, grant]));
  const networks = task.networks.map((attachment) => {
    const { network, grant } = attachment;
    return grant.length > 0
      ? attachment
      : { ...attachment, grant: grants.get(network?.id) ?? grant };
  });
  return { ...task, networks };
}

/** Passes the task's grants on to its endpoints. */
export function renewGrants(netdriver: Pick<NetDriverApi, 'renewGrant'>, task: Task): void {
  for (const { network, grant } of task.networks) {
    if (!network || grant.length === 0) continue;
    netdriver.renewGrant(task.id, network.id, Buffer.from(grant).toString('base64'));
  }
}

/** The task's grant on a network, in base64; '' if there is none. */
export function grantOn(task: Task | undefined, networkId: string): string {
  const attachment = task?.networks.find(({ network }) => network?.id === networkId);
  return Buffer.from(attachment?.grant ?? []).toString('base64');
}

/** The key, in base64, that all grants of the tasks are signed with; '' when there is no such one. */
export function grantKeyOfAll(tasks: readonly Task[]): string {
  const keys = new Set(tasks.flatMap(attachments).map(({ grant }) => grantKeyOf(grant)));
  const [key = ''] = keys;
  return keys.size === 1 ? key : '';
}

/** Whether a grant is signed with none of `keys`, in base64. */
export function hasOtherGrant(task: Task, keys: readonly string[]): boolean {
  return attachments(task).some(({ grant }) => !keys.includes(grantKeyOf(grant)));
}

export function lacksGrant(task: Task): boolean {
  return attachments(task).some(({ grant }) => grant.length === 0);
}

/** Those that managers sign grants for: on networks of the node itself they give no addresses. */
function attachments({ networks }: Task): NetworkAttachment[] {
  return networks.filter(({ addresses }) => addresses.length > 0);
}
