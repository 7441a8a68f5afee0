import type { Diagnosis, Finding } from '../../common/findings.ts';
import { type ApiClient, ApiError } from '../client.ts';

export async function serviceFindings(
  api: Pick<ApiClient, 'get'>,
  serviceId: string,
): Promise<readonly Finding[]> {
  try {
    return (await api.get<Diagnosis>('/findings', { object: serviceId, type: 'service' })).findings;
  } catch (error) {
    // Docker and earlier releases lack the route.
    if (error instanceof ApiError) return [];
    throw error;
  }
}

export function describeFinding({ summary, advice }: Finding): string {
  return `${summary}\n${advice}`.trim();
}
