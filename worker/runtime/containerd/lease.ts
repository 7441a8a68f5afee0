import { CreateRequest } from '../../../proto/gen/containerd/leases.ts';
import type { ContainerdClient } from './client.ts';

const EXPIRY_MS = 24 * 3600 * 1000;

/**
 * Runs `action` under a lease of its own: what it stores is kept from containerd's garbage collector
 * until something lasting refers to it. The lease expires by itself should we be killed meanwhile.
 */
export async function withLease<T>(
  client: ContainerdClient,
  name: string,
  now: number,
  action: (lease: string) => Promise<T>,
): Promise<T> {
  await createLease(client, name, now);
  // What a failed action stored may have filled the disk.
  let collect = true;
  try {
    const result = await action(name);
    collect = false;
    return result;
  } finally {
    await deleteLease(client, name, { collect });
  }
}

/** It expires a day after `now`, in milliseconds since 1970. */
export async function createLease(
  client: ContainerdClient,
  name: string,
  now: number,
): Promise<void> {
  const { leases } = client;
  const labels = { 'containerd.io/gc.expire': new Date(now + EXPIRY_MS).toISOString() };
  await client.call(leases.create, CreateRequest.fromPartial({ id: name, labels }));
}

/** Never rejects: one that stays will expire. `collect` waits for the garbage collector. */
export async function deleteLease(
  client: ContainerdClient,
  name: string,
  { collect = false }: { collect?: boolean } = {},
): Promise<void> {
  const { leases } = client;
  await client.call(leases.delete, { id: name, sync: collect }).catch(() => {});
}
