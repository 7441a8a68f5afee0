import type { Service } from './service.ts';

/** The NAME of `network_mode: service:NAME`. */
export function joinedService(service: Service | undefined): string | undefined {
  return /^service:(.*)/s.exec(service?.network_mode ?? '')?.[1];
}
