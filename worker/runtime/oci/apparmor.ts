import { SwarmError } from '../../../common/base/errors.ts';

/** What AppArmor does on this machine. */
export interface AppArmorState {
  /** The kernel has it, and it is on. */
  readonly enabled: boolean;
  /** What containers get unless told otherwise; '' when it could not be loaded. */
  readonly defaultProfile: string;
}

/**
 * The profile that a container runs under, if any; `wanted` is a name, `unconfined`, or '' for the
 * default one. Throws SWM_FAILED_PRECONDITION for a named one where AppArmor is off: without it the
 * container would have less protection than was asked for.
 */
export function appArmorProfile(
  wanted: string,
  host: { readonly apparmor: AppArmorState; readonly privileged: boolean },
): string | undefined {
  const { enabled, defaultProfile } = host.apparmor;
  if (enabled) return wanted || (host.privileged ? 'unconfined' : defaultProfile) || undefined;
  if (wanted === '' || wanted === 'unconfined') return undefined;
  throw new SwarmError(
    'SWM_FAILED_PRECONDITION',
    `the AppArmor profile "${wanted}" cannot be applied: AppArmor is not enabled on this node`,
    { hint: 'Enable it in the kernel (apparmor=1 security=apparmor), or omit the profile.' },
  );
}
