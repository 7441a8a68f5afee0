import { isDeepStrictEqual } from 'node:util';
import type { StoreChange } from '../../../manager/index.ts';
import type { HostCertificate } from '../../../proto/gen/swarm/routes.ts';
import type { ApiEvent } from './event-hub.ts';

/** A new ACME account or internal CA is no event. */
export function routeConfigEvents(
  change: StoreChange & { kind: 'routeConfig' },
  timeMs: number,
): ApiEvent[] {
  const { id, spec } = change.object;
  if (isDeepStrictEqual(change.type === 'update' ? change.old.spec : undefined, spec)) return [];
  return [{ type: 'route', action: 'configure', id, attributes: {}, scope: 'swarm', timeMs }];
}

export function certificateEvents(
  change: StoreChange & { kind: 'certificate' },
  timeMs: number,
): ApiEvent[] {
  const { id, issued, failure } = change.object;
  const old: Partial<HostCertificate> = change.type === 'update' ? change.old : {};
  const event = (action: string, attributes: Record<string, string> = {}): ApiEvent[] => [
    {
      type: 'certificate',
      action,
      id,
      attributes: { name: id, ...attributes },
      scope: 'swarm',
      timeMs,
    },
  ];
  if (change.type === 'remove') return (issued ?? failure) ? event('remove') : [];
  // Neither a copy of a secret, nor the return to a retained certificate after it, is issued.
  const known = [old.issued, old.issued?.secret && old.previous].map((one) => one?.serial);
  if (issued && !issued.secret && !known.includes(issued.serial)) {
    const { source, serial, notAfter } = issued;
    return event('issue', { source, serial, expires: notAfter?.toISOString() ?? '' });
  }
  if (failure && !isDeepStrictEqual(failure.retryAt, old.failure?.retryAt))
    return event('fail', { error: failure.message });
  return [];
}
