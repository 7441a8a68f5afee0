/** Selects the fields of a plan that Compose would apply without an `up`. */
import type { FieldChange } from '../../common/api/stacks/stack.ts';
import { taggedName } from '../../common/docker/images/pin.ts';

/** Compose's `run` creates a container from the project. Its `start` and `restart` only see edited files. */
export type Extent = 'container' | 'files';

export interface Baseline {
  /** The `taggedName`s of the images that the project builds. Only a build changes them. */
  readonly built: ReadonlySet<string>;
  /** The deploy may have had their values, so a setting that differs proves no edit. */
  readonly hasUnsetVariables: boolean;
}

const FIELD = /^TaskTemplate\.(?:Sidecars\[[^\]]*\]\.)?(?:ContainerSpec\.(\w+)|Networks)/;
const WITHOUT_EFFECT_ON_JOBS = new Set(['Healthcheck', 'Labels']);

export function undeployedFields(
  fields: readonly FieldChange[],
  extent: Extent,
  { built, hasUnsetVariables }: Baseline,
): FieldChange[] {
  return fields.filter(({ Path, From, To }) => {
    const [match, field = ''] = FIELD.exec(Path) ?? [];
    if (field === 'Secrets' || field === 'Configs')
      return !From || !To || /\.(Secret|Config)Name$/.test(Path);
    if (!match || extent === 'files') return false;
    if (field === 'Image') return To !== undefined && !built.has(taggedName(To));
    return !hasUnsetVariables && !WITHOUT_EFFECT_ON_JOBS.has(field);
  });
}
