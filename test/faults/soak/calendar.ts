import type { Random } from '../../../common/base/random.ts';

export type ReleaseKind = 'good' | 'failed-build' | 'crashing';

export type Step =
  | { readonly kind: 'deploy'; readonly version: number; readonly release: ReleaseKind }
  | { readonly kind: 'reboot'; readonly host: string }
  | { readonly kind: 'restore' | 'drain' | 'rollback' | 'remove-kept' }
  | { readonly kind: 'explain-disk' | 'check-schedules' | 'sample' };

export const MIN_DEPLOYS = 48;
const MONTHS = 12;
const SAMPLES = 48;
const BAD_SHARE = 0.1;

/** The steps of a year. Fewer deploys give shorter months. */
export function planYear(random: Random, deploys: number, hosts: readonly string[]): Step[] {
  const steps: Step[] = [];
  for (let version = 1; version <= deploys; version++) {
    const elapsed = (periods: number, at = version) => Math.floor((at * periods) / deploys);
    const ends = (periods: number) => elapsed(periods) > elapsed(periods, version - 1);
    steps.push({ kind: 'deploy', version, release: version > 1 ? drawRelease(random) : 'good' });
    if (ends(MONTHS)) {
      // The last host takes all later reboots, since a reboot hides a daemon's leaks.
      const host = hosts[Math.min(elapsed(MONTHS), hosts.length) - 1]!;
      steps.push({ kind: 'restore' }, { kind: 'drain' }, { kind: 'reboot', host });
    }
    if (ends(4))
      steps.push(
        { kind: 'rollback' },
        { kind: 'explain-disk' },
        { kind: 'remove-kept' },
        { kind: 'check-schedules' },
      );
    if (ends(SAMPLES)) steps.push({ kind: 'sample' });
  }
  return steps;
}

function drawRelease(random: Random): ReleaseKind {
  if (random.float() >= BAD_SHARE) return 'good';
  return random.float() < 0.5 ? 'failed-build' : 'crashing';
}
