import { grantKeyOf } from '../../common/crypto/grants.ts';

/** A grant is replaced when the managers sign with another key, and not each time they sign. */
export function newerGrant(held: string, fresh: string): string {
  const keyOf = (grant: string) => grantKeyOf(Buffer.from(grant, 'base64'));
  return fresh === '' || (held !== '' && keyOf(held) === keyOf(fresh)) ? held : fresh;
}
