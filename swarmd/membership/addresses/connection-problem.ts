import type { SecurityConfig } from '../../../manager/index.ts';

/** For `info`: why a node and the others cannot reach each other, and how to repoint it; '' if they can. */
export function connectionProblem(
  security: Pick<SecurityConfig, 'rootCa'>,
  { lostAddr, lastError }: { readonly lostAddr: string; readonly lastError: string },
): string {
  if (!lostAddr && !lastError) return '';
  const join = `swarmctl join --token ${security.rootCa.tokenWithoutSecret}`;
  const error =
    lastError && `not connected to a manager; last error: ${lastError.replace(/\.$/, '')}. `;
  return lostAddr
    ? `${error}This machine no longer has its advertised address ${lostAddr}. To set another, run "${join} --advertise-addr ADDRESS MANAGER:2377"`
    : `${error}If the managers have new addresses, run "${join} MANAGER:2377"`;
}
