import { isDeepStrictEqual } from 'node:util';
import { grantKeyOf, readGrant } from '../../common/system/crypto/grants.ts';

/** A grant is replaced when the managers sign with another key or change an allow list, not each time they sign. */
export function newerGrant(held: string, fresh: string): string {
  if (fresh === '' || fresh === held) return held;
  if (held === '') return fresh;
  const termsOf = (grant: string) => {
    const signed = Buffer.from(grant, 'base64');
    return [grantKeyOf(signed), readGrant(signed).service?.restrictedPorts ?? []];
  };
  return isDeepStrictEqual(termsOf(held), termsOf(fresh)) ? held : fresh;
}
