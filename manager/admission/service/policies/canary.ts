import { failedPrecondition, invalid } from '../../../../common/base/errors.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import { activeCanary, hasStableVersion } from '../../../model/services/canary.ts';
import { canaryObstacle } from '../../../model/services/canary-obstacle.ts';
import { isNewRelease } from '../../../model/services/dirty.ts';
import { nameOf } from '../../../model/specs/specs.ts';

/** An obstacle that appeared later, such as an image's volume, refuses the next release but no scale. */
export function admitCanary(stored: Service | undefined, service: Service): void {
  const { spec } = service;
  if (!spec?.canary) {
    if (stored && !isNewRelease(stored.spec, spec)) refuseInCanary(stored, 'drop its policy');
    return;
  }
  if (stored?.spec?.canary && !isNewRelease(stored.spec, spec)) return;
  const obstacle = canaryObstacle(service);
  if (!obstacle) return;
  throw invalid(
    `service ${nameOf(spec)} cannot have a canary: ${obstacle.reason}`,
    `${obstacle.remedy}, or remove the canary policy (x-canary, or "--canary none").`,
  );
}

/** For requests that would roll the new version out unjudged. */
export function refuseInCanary(service: Service, action: string): void {
  if (!hasStableVersion(service)) return;
  const name = nameOf(service.spec);
  const promote = activeCanary(service) ? `"swarmctl service promote ${name}" or ` : '';
  throw failedPrecondition(
    `service ${name} cannot ${action} while a canary is in progress`,
    `First run ${promote}"swarmctl service rollback ${name}".`,
  );
}
