// The labels that `swarmctl stack deploy` derives from Compose keys that `docker stack deploy` ignores.
import { isPolicyLabel } from '../../data/backups/policy-labels.ts';
import { VOLUME_POLICY_LABEL } from '../../data/volume-policy.ts';
import { ROUTES_LABEL } from '../../edge/routes/route.ts';
import { CRON_LABELS } from '../../formats/cron/labels.ts';
import { optionLabel } from '../options/labels.ts';
import { SERVICE_OPTION_NAMES } from '../options/table.ts';
import { SERVICE_POLICY_LABELS } from '../policies/labels.ts';
import { REBALANCE_LABEL } from './rebalance-label.ts';
import { INCLUDE_UNREADY_LABEL } from './unready-tasks.ts';

type Labels = Readonly<Record<string, string>>;

const OF_SERVICES: ReadonlySet<string> = new Set([
  ROUTES_LABEL,
  REBALANCE_LABEL,
  ...Object.values(SERVICE_POLICY_LABELS),
  ...Object.values(CRON_LABELS),
]);

const OF_CONTAINERS: ReadonlySet<string> = new Set([
  INCLUDE_UNREADY_LABEL,
  // The Docker CLI attaches every service to a network, which `network_mode: none` excludes.
  ...SERVICE_OPTION_NAMES.filter((name) => name !== 'network-mode').map(optionLabel),
]);

export interface LabelPlace {
  readonly isExtension: (key: string) => boolean;
  /** Identifies a label among all of one service. */
  readonly idOf: (key: string) => string;
}

export const ON_SERVICE: LabelPlace = { isExtension: (key) => OF_SERVICES.has(key), idOf: String };
export const ON_CONTAINER: LabelPlace = {
  isExtension: (key) => OF_CONTAINERS.has(key),
  idOf: String,
};

export function onMount(target: string): LabelPlace {
  return {
    isExtension: (key) => key === VOLUME_POLICY_LABEL || isPolicyLabel(key),
    idOf: (key) => `${key} of ${target.replace(/(?<=.)\/+$/, '')}`,
  };
}

/** The IDs of the labels that a file spells out, although it could have used another key. */
export function literalLabels(
  places: readonly (readonly [LabelPlace, Labels | undefined])[],
): string[] {
  return places
    .flatMap(([{ isExtension, idOf }, labels = {}]) =>
      Object.keys(labels).filter(isExtension).map(idOf),
    )
    .sort();
}
