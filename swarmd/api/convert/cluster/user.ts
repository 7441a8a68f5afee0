import type { Grant } from '../../../../common/api/access/roles.ts';
import type * as Api from '../../../../common/api/access/users.ts';
import { invalid } from '../../../../common/base/errors.ts';
import type { JsonReader } from '../../../../common/formats/json/reader.ts';
import { Annotations } from '../../../../proto/gen/swarm/types.ts';
import {
  UserCredential_Kind as Kind,
  type User,
  type UserCredential,
  type UserSpec,
} from '../../../../proto/gen/swarm/users.ts';
import { rfc3339 } from '../../http/time.ts';
import { metaToApi, nonEmptyList, timeToApi } from '../common.ts';

const RFC_3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/;

export function userToApi({ id, meta, spec, credentials }: User): Api.UserObject {
  return {
    ID: id,
    ...metaToApi(meta),
    Spec: {
      Name: spec?.annotations?.name ?? '',
      Role: spec?.role as Api.UserSpec['Role'],
      ...nonEmptyList('Grants', (spec?.grants ?? []) as Grant[]),
      ...nonEmptyList('Stacks', spec?.stacks ?? []),
      ...timeToApi('ExpiresAt', spec?.expiresAt),
    },
    Credentials: credentials.map(credentialToApi),
  };
}

export function credentialToApi(credential: UserCredential): Api.UserCredential {
  return {
    ID: credential.id,
    Kind: credential.kind === Kind.TOKEN ? 'token' : 'certificate',
    Description: credential.description,
    CreatedAt: rfc3339(credential.createdAt),
    ...timeToApi('ExpiresAt', credential.expiresAt),
  };
}

export function userSpecFromApi(json: JsonReader): UserSpec {
  refuseOtherFields(json, ['Name', 'Role', 'Grants', 'Stacks', 'ExpiresAt']);
  return {
    annotations: Annotations.fromPartial({ name: json.string('Name') }),
    role: json.string('Role'),
    grants: [...new Set(json.strings('Grants'))],
    stacks: [...new Set(json.strings('Stacks'))],
    expiresAt: expiryFromApi(json),
  };
}

export function expiryFromApi(json: JsonReader): Date | undefined {
  const text = json.string('ExpiresAt');
  if (text === '') return undefined;
  const ms = RFC_3339.test(text) ? Date.parse(text) : Number.NaN;
  return Number.isNaN(ms) ? json.fail('ExpiresAt', 'an RFC 3339 time') : new Date(ms);
}

/** Ignoring a misspelled `Stacks` or `ExpiresAt` would grant more than was meant. */
export function refuseOtherFields(json: JsonReader, fields: readonly string[]): void {
  const known = fields.map((field) => field.toLowerCase());
  const other = json.names.find((name) => !known.includes(name.toLowerCase()));
  if (other !== undefined) throw invalid(`unknown field "${other}": use ${fields.join(', ')}`);
}
