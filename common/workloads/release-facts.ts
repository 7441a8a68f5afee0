import type { NewRelease, ServiceReleases } from '../api/workloads/releases.ts';

/** A service's releases as labelled lines, for the CLI and the dashboard. */
export function releaseFacts(
  { Accepted, Candidate, RolledBack }: ServiceReleases,
  formatTime: (time: string) => string,
): [label: string, text: string][] {
  const since = Accepted?.AcceptedAt ? `, ${formatTime(Accepted.AcceptedAt).toLowerCase()}` : '';
  const phase = Candidate?.Phase === 'held' ? 'rejected and held' : Candidate?.Phase;
  const facts = {
    Accepted: Accepted && Accepted.Image + since,
    Candidate: Candidate && `${describe(Candidate)}, ${phase}`,
    Rejected: RolledBack && `${describe(RolledBack)}, rolled back`,
    Cause: (Candidate ?? RolledBack)?.Cause,
    Warning: RolledBack?.Loss ?? (Candidate ?? Accepted)?.Warning,
  };
  return Object.entries(facts).filter((fact): fact is [string, string] => Boolean(fact[1]));
}

function describe({ Image, Changes }: NewRelease): string {
  return `${Image || 'the last update'}${Changes ? ` (changed: ${Changes})` : ''}`;
}
