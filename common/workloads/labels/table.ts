// Who writes which `swarm.*` label. `npm run build -- docs` turns the table into docs/reference/labels.md.

import { SHARED_LABEL } from '../../api/access/roles.ts';
import { ONE_OFF_LABEL } from '../../api/stacks/commands.ts';
import { PRE_START_LABEL, STACK_LABEL } from '../../api/stacks/stack.ts';
import { POLICY_LABELS } from '../../data/backups/policy-labels.ts';
import { SEED_LABEL, VOLUME_POLICY_LABEL, WRITERS_LABEL } from '../../data/volume-policy.ts';
import { RESPONSE_TIMEOUT_LABEL } from '../../edge/routes/response-timeout.ts';
import { ROUTES_LABEL } from '../../edge/routes/route.ts';
import { CRON_LABELS } from '../../formats/cron/labels.ts';
import { VERSION_LABEL, VERSION_OF_LABEL } from '../file-versions.ts';
import { optionLabel } from '../options/labels.ts';
import { SERVICE_OPTION_NAMES, SERVICE_OPTIONS } from '../options/table.ts';
import { AUTOSCALE_LABEL, CANARY_LABEL } from '../policies/labels.ts';
import { ALLOW_LABEL } from './allow-label.ts';
import { LISTEN_TIMEOUT_LABEL } from './listen-timeout.ts';
import { REBALANCE_LABEL } from './rebalance-label.ts';
import { INCLUDE_UNREADY_LABEL } from './unready-tasks.ts';

type Labels = Readonly<Record<string, string>>;

/** `volume` includes the volume labels of a mount. */
export type LabelledKind = 'service' | 'container' | 'volume' | 'network' | 'secret' | 'config';

/** An admin may also write a deployer's labels. */
export type LabelWriter = 'server' | 'admin' | 'deployer';

export interface LabelRule {
  readonly writer: LabelWriter;
  /** The kinds on which the label has an effect. */
  readonly on: readonly LabelledKind[];
  readonly summary: string;
}

type Row = readonly [
  key: string,
  writer: LabelWriter,
  on: readonly LabelledKind[],
  summary: string,
];

export const MIGRATION_LABELS = {
  stack: 'swarm.migration.stack',
  digest: 'swarm.migration.digest',
} as const;

const FILES = ['secret', 'config'] as const;

const ROWS: readonly Row[] = [
  [PRE_START_LABEL, 'server', ['service', 'container'], 'The service of a pre-start step'],
  [ONE_OFF_LABEL, 'server', ['service', 'container'], 'The service of a one-off job'],
  [SHARED_LABEL, 'admin', [...FILES, 'network', 'volume'], 'The stacks that may use the object'],
  [MIGRATION_LABELS.stack, 'admin', ['config'], 'The stack of a migration record'],
  [MIGRATION_LABELS.digest, 'admin', ['config'], 'The SHA-256 of that record'],
  [VERSION_OF_LABEL, 'deployer', FILES, 'The series of a version; only its owner adds to it'],
  [VERSION_LABEL, 'deployer', FILES, 'The number of a version'],
  [CRON_LABELS.schedule, 'deployer', ['service'], 'The cron expression of a job'],
  [CRON_LABELS.timezone, 'deployer', ['service'], 'The time zone of the schedule'],
  [CRON_LABELS.overlap, 'deployer', ['service'], 'The policy for overlapping runs'],
  [CRON_LABELS.catchUp, 'deployer', ['service'], 'The policy for missed runs'],
  [CRON_LABELS.timeout, 'deployer', ['service'], 'The timeout of a run'],
  [CRON_LABELS.history, 'deployer', ['service'], 'The number of runs to keep'],
  [CRON_LABELS.suspend, 'deployer', ['service'], 'Suspends the schedule'],
  [ROUTES_LABEL, 'deployer', ['service'], 'The HTTP routes of a service'],
  [ALLOW_LABEL, 'deployer', ['service'], 'The clients that published ports admit'],
  [CANARY_LABEL, 'deployer', ['service'], 'The canary policy of updates'],
  [AUTOSCALE_LABEL, 'deployer', ['service'], 'The range and targets of autoscaling'],
  [REBALANCE_LABEL, 'deployer', ['service'], 'Automatic rebalancing'],
  [LISTEN_TIMEOUT_LABEL, 'deployer', ['service'], 'How long an update waits for a listener'],
  [RESPONSE_TIMEOUT_LABEL, 'deployer', ['service'], 'How long an update tolerates bad responses'],
  [VOLUME_POLICY_LABEL, 'deployer', ['volume', 'service'], 'Whether tasks follow their data'],
  [WRITERS_LABEL, 'deployer', ['volume'], 'Whether several tasks may write the one copy'],
  [SEED_LABEL, 'deployer', ['volume'], 'The project directory that seeds the volume'],
  [POLICY_LABELS.standby, 'deployer', ['volume'], 'The interval of the standby copy'],
  [POLICY_LABELS.backup, 'deployer', ['volume'], 'The backup target'],
  [POLICY_LABELS.schedule, 'deployer', ['volume'], 'The cron expression of the backups'],
  [POLICY_LABELS.timezone, 'deployer', ['volume'], 'The time zone of that schedule'],
  [POLICY_LABELS.keep, 'deployer', ['volume'], 'The retention of the backups'],
  [POLICY_LABELS.maxPause, 'deployer', ['volume'], 'How long a snapshot may pause the writers'],
  [POLICY_LABELS.mayShrink, 'deployer', ['volume'], 'Losing most of its files is normal'],
  [POLICY_LABELS.before, 'deployer', ['volume'], 'The hook before a snapshot'],
  [POLICY_LABELS.after, 'deployer', ['volume'], 'The hook after a snapshot'],
  [POLICY_LABELS.timeout, 'deployer', ['volume'], 'The timeout of each hook'],
  [POLICY_LABELS.service, 'server', ['volume'], 'The service that runs the hooks'],
  [INCLUDE_UNREADY_LABEL, 'deployer', ['container'], 'Lists unready tasks in DNS'],
  // The policy judges an option by its value, with the `reachesHost` of its own table.
  ...SERVICE_OPTION_NAMES.map(
    (name): Row => [optionLabel(name), 'deployer', ['container'], SERVICE_OPTIONS[name].summary],
  ),
];

/** Closed: only an admin may write a reserved label that is missing here. */
export const LABEL_TABLE: ReadonlyMap<string, LabelRule> = new Map(
  ROWS.map(([key, writer, on, summary]) => [key, { writer, on, summary }]),
);

/** Docker's own labels for tasks and predefined networks. */
export const DOCKER_SWARM_PREFIX = 'com.docker.swarm.';

export function isReservedLabel(key: string): boolean {
  return key.startsWith('swarm.') || key.startsWith(DOCKER_SWARM_PREFIX);
}

/** The image labels that a task's container inherits. No policy has judged an image's labels. */
export function inheritedLabels(image: Labels): Record<string, string> {
  return Object.fromEntries(
    Object.entries(image).filter(([key]) => !isReservedLabel(key) && key !== STACK_LABEL),
  );
}
