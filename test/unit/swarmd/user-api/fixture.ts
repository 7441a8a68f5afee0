import assert from 'node:assert/strict';
import { systemClock } from '../../../../common/async/clock.ts';
import { createKeyRequest } from '../../../../swarmctl/cluster/user/key-request.ts';
import type { ApiBench } from '../api/bench.ts';

export const HOUR_MS = 3_600_000;

export function inHours(hours: number): string {
  return new Date(systemClock.now() + hours * HOUR_MS).toISOString();
}

export async function created(bench: ApiBench, path: string, body: object) {
  const answer = await bench.call('POST', path, body);
  assert.equal(answer.status, 201, answer.text);
  return answer.json;
}

/** A user with one token. */
export async function addUser(
  bench: ApiBench,
  Name: string,
  spec: object = {},
  token: object = {},
) {
  await created(bench, '/users/create', { Name, Role: 'deployer', ...spec });
  const { ID, Token } = await created(bench, `/users/${Name}/tokens`, token);
  return { token: Token as string, tokenId: ID as string };
}

export async function addCertificate(bench: ApiBench, name: string) {
  const { key, csr } = createKeyRequest();
  const { Certificate } = await created(bench, `/users/${name}/certificates`, { CSR: csr });
  return { key, cert: Certificate as string };
}

export async function updateUser(bench: ApiBench, name: string, change: object) {
  const { Version, Spec } = (await bench.call('GET', `/users/${name}`)).json;
  const path = `/users/${name}/update?version=${Version.Index}`;
  return bench.call('POST', path, { ...Spec, ...change });
}
