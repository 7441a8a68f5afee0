import { isDeepStrictEqual } from 'node:util';
import { failedPrecondition } from '../../../common/base/errors.ts';
import type { NetworkSpec } from '../../../proto/gen/swarm/specs.ts';
import { nameOf } from '../../model/specs/specs.ts';

/** Throws SWM_FAILED_PRECONDITION if the settings differ, since networks are immutable. Returns warnings. */
export function compareNetworks(stored: NetworkSpec, wanted: NetworkSpec): string[] {
  const name = nameOf(wanted);
  const before = new Map(Object.entries(settingsOf(stored)));
  // The cluster API makes every network attachable, also those of `docker stack deploy`.
  const attachable = wanted.attachable || stored.attachable;
  const changed = Object.entries(settingsOf({ ...wanted, attachable }))
    .filter(([field, value]) => !isDeepStrictEqual(value, before.get(field)))
    .map(([field]) => field);
  if (changed.length > 0) {
    throw failedPrecondition(
      `network ${name} cannot be changed: it differs in ${changed.join(', ')}`,
      'Give the network a new name and deploy with --prune, or remove the stack first.',
    );
  }
  const hasSameLabels = isDeepStrictEqual(
    { ...stored.annotations?.labels },
    { ...wanted.annotations?.labels },
  );
  return [
    !hasSameLabels && 'keeps its labels',
    attachable !== wanted.attachable && 'stays attachable',
  ]
    .filter(Boolean)
    .map((kept) => `network ${name} ${kept}: a network cannot be changed`);
}

/** By their Compose keys. */
function settingsOf(spec: NetworkSpec): Record<string, unknown> {
  return {
    driver: spec.driverConfig?.name || 'overlay',
    driver_opts: { ...spec.driverConfig?.options },
    internal: spec.internal,
    attachable: spec.attachable,
    enable_ipv4: !spec.ipv4Disabled,
    enable_ipv6: spec.ipv6Enabled,
    ipam: (spec.ipam?.configs ?? []).map(({ subnet, range, gateway, reserved }) => [
      subnet,
      range,
      gateway,
      { ...reserved },
    ]),
  };
}
