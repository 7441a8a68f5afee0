import type { Subject } from '../../../common/remedies/subject.ts';
import { subjectFrom } from '../../../common/remedies/subject.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { nameOf, networksOf } from './specs.ts';

/** A service as the object of a remedy. Only our own deploys stamp a stack's services. */
export function remedySubject(
  { spec, stackStamp }: Pick<Service, 'spec' | 'stackStamp'>,
  sidecar?: string,
): Subject {
  const subject = subjectFrom({
    name: nameOf(spec),
    labels: spec?.annotations?.labels ?? {},
    aliases: networksOf(spec).flatMap(({ aliases }) => aliases),
    isDocker: !stackStamp,
    literalLabels: stackStamp?.literalLabels?.ids,
  });
  return { ...subject, sidecar };
}
