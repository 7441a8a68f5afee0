import {
  type Diagnosis,
  ERROR_GRACE_MS,
  type Finding,
  type ObjectType,
} from '../../../common/api/health/findings.ts';
import { type ApiClient, ApiError } from '../../client/client.ts';

type Api = Pick<ApiClient, 'get'>;

/** Docker's default for `--update-monitor`, for daemons that state no period. */
const MONITOR_MS = 5_000;

/** Of the swarm by default. Undefined if the daemon gives none: Docker and early releases lack the route. */
export async function fetchDiagnosis(
  api: Api,
  type?: ObjectType,
  object?: string,
): Promise<Diagnosis | undefined> {
  try {
    return await api.get<Diagnosis>('/findings', { object, type });
  } catch (error) {
    if (error instanceof ApiError) return undefined;
    throw error;
  }
}

export async function serviceFindings(api: Api, serviceId: string): Promise<readonly Finding[]> {
  return (await fetchDiagnosis(api, 'service', serviceId))?.findings ?? [];
}

export function stableAfterMs(diagnosis: Diagnosis | undefined): number {
  return diagnosis?.stableAfterMs ?? MONITOR_MS;
}

export function describeFinding({ summary, advice }: Finding): string {
  return `${summary}\n${advice}`.trim();
}

/** Tells a waiting command when an error has outlasted the grace that the managers give it. */
export class LastingErrors {
  /** By grace, so that a failure that turns into a crash loop is still the same one. */
  #since = new Map<number, number>();

  /** `now` is monotonic. */
  observe(findings: readonly Finding[], now: number): Finding | undefined {
    const graceOf = ({ graceMs = ERROR_GRACE_MS }: Finding) => graceMs;
    const errors = findings.filter(({ severity }) => severity === 'error');
    const since = new Map(errors.map(graceOf).map((ms) => [ms, this.#since.get(ms) ?? now]));
    this.#since = since;
    return errors.find((one) => now - (since.get(graceOf(one)) ?? now) >= graceOf(one));
  }
}
