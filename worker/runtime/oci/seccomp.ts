import { SwarmError } from '../../../common/base/errors.ts';
import { parseSeccompProfile } from '../../../common/docker/containers/seccomp-parser.ts';
import type { OciSeccomp } from '../../../common/docker/containers/seccomp-profile.ts';
import { defaultSeccompProfile } from './seccomp-default.ts';
import { compileSeccomp, type SeccompMachine } from './seccomp-filter.ts';

const BUILT_IN = defaultSeccompProfile();

/**
 * The filter of a container with the capabilities `granted`. `option` is `unconfined`, `builtin`, or the
 * text of a profile, which counts for privileged containers too. Throws SWM_INVALID_ARGUMENT for a bad
 * profile, SWM_FAILED_PRECONDITION for any profile where the kernel has no filters.
 */
export function seccompFilter(
  option: string,
  granted: readonly string[],
  host: SeccompMachine & { readonly privileged: boolean; readonly seccomp: boolean },
): OciSeccomp | undefined {
  if (option === 'unconfined') return undefined;
  if (option === 'builtin') {
    if (host.privileged || !host.seccomp) return undefined;
    return compileSeccomp(BUILT_IN, granted, host);
  }
  const profile = parseSeccompProfile(option);
  if (host.seccomp) return compileSeccomp(profile, granted, host);
  throw new SwarmError(
    'SWM_FAILED_PRECONDITION',
    'seccomp is not enabled in the kernel of this node, so a custom profile cannot be applied',
    { hint: 'Omit the profile, or use a node whose kernel has CONFIG_SECCOMP_FILTER.' },
  );
}
