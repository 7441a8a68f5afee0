// What a service's update or rollback does to its releases that the caller may not expect.

import { isRouted } from '../../../common/edge/routed-ports.ts';
import { RESPONSE_TIMEOUT_LABEL } from '../../../common/edge/routes/response-timeout.ts';
import type { UpdateServiceRequest } from '../../../proto/gen/swarm/control.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { Rollout_Kind as RolloutKind } from '../../../proto/gen/swarm/releases.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { keptAllowListWarnings } from '../../admission/service/allow-lists.ts';
import { keptRuleWarnings } from '../../admission/service/route-rollback.ts';
import {
  hasReplacedAll,
  isRejected,
  isUpdatePaused,
  rollbackTarget,
  rolloutOf,
} from '../../model/releases/facts.ts';
import { releasesOf } from '../../model/releases/record.ts';
import { newResponseCheck } from '../../model/routes/response-check.ts';
import { changesRelease } from '../../model/routes/task-targets.ts';
import { serviceChanges, shortImage } from '../../model/specs/spec-changes.ts';
import { imageOf, nameOf } from '../../model/specs/specs.ts';
import { failureAdvice } from './release-advice.ts';

export function releaseWarnings(
  before: Service,
  after: Service,
  { rollback, restoresRelease }: Pick<UpdateServiceRequest, 'rollback' | 'restoresRelease'>,
): string[] {
  const target = rollback ? rollbackTarget(before, restoresRelease)?.spec : undefined;
  if (!target) return [...pauseWarnings(after), ...uncheckedWarnings(before, after)];
  return [
    ...(changesRelease(before.spec, target)
      ? skippedWarnings(before, target)
      : settingWarnings(before)),
    ...keptRuleWarnings(target, after),
    ...keptAllowListWarnings(target, after.spec),
  ];
}

export function pauseWarnings(service: Service): string[] {
  if (!isRejected(service) && !isUpdatePaused(service)) return [];
  const state = isRejected(service)
    ? `a rejected release is still held${hasReplacedAll(service) ? ', and new tasks run it' : ''}`
    : 'the last update is still paused';
  return [`${state}. ${failureAdvice(service).advice}`];
}

function uncheckedWarnings(before: Service, after: Service): string[] {
  const isOff = isRouted(after.spec?.endpoint) && !newResponseCheck(after);
  if (!isOff || !changesRelease(before.spec, after.spec)) return [];
  return [
    `the label ${RESPONSE_TIMEOUT_LABEL}=0 turns the response check off for this release and all later ones. Remove it, and use --skip-response-check for a single release.`,
  ];
}

function settingWarnings(service: Service): string[] {
  const earlier = rollbackTarget(service, true)?.spec;
  if (!earlier || !changesRelease(service.spec, earlier)) return [];
  const changes = serviceChanges(service.spec, { ...earlier, mode: service.spec?.mode });
  return [
    `this rollback undoes only a setting, and keeps the current release. To restore the earlier release (${changes}), run "swarmctl service rollback --release ${nameOf(service.spec)}".`,
  ];
}

function skippedWarnings(service: Service, target: ServiceSpec): string[] {
  const { barrier, earlier, candidate } = releasesOf(service);
  const { kind, failure } = rolloutOf(service) ?? {};
  if (kind === RolloutKind.ROLLBACK && !failure && !barrier && target === service.previousSpec)
    return [
      `this rollback returns to the release that the last one left. To leave it again, run "swarmctl service rollback ${nameOf(service.spec)}".`,
    ];
  const skipped = !candidate && !changesRelease(earlier?.spec, target) && earlier?.skippedImage;
  const image = barrier ? imageOf((barrier.release ?? service).spec?.task) : skipped;
  // Undoing a failed rollback leads forward.
  if (!image || (kind === RolloutKind.ROLLBACK && hasReplacedAll(service))) return [];
  return [
    `this rollback ${hasReplacedAll(service) ? 'leaves' : 'skips'} a rejected release (${shortImage(image)}) that had replaced every task. If it migrated data, check that the older release can read it.`,
  ];
}
