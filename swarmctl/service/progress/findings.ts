import type { Diagnosis, Finding, ObjectType } from '../../../common/api/health/findings.ts';
import { type ApiClient, ApiError } from '../../client/client.ts';

type Api = Pick<ApiClient, 'get'>;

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

export function describeFinding({ summary, advice }: Finding): string {
  return `${summary}\n${advice}`.trim();
}
