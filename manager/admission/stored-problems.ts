import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import { withoutHiddenValues } from '../../common/workloads/hidden-values.ts';
import { INCLUDE_UNREADY_LABEL } from '../../common/workloads/labels/unready-tasks.ts';
import { sidecarsIn } from '../../common/workloads/tasks/containers.ts';
import { sidecarText } from '../../common/workloads/tasks/errors.ts';
import type { ServiceSpec } from '../../proto/gen/swarm/specs.ts';
import { attachmentsOf } from '../model/networks/networks.ts';
import { reservedPortWarnings } from '../model/networks/reserved-ports.ts';
import { constraintWarnings } from '../model/nodes/unknown-attributes.ts';
import { scheduleWarnings } from '../model/specs/cron-day-rule.ts';
import { selfCheckWarnings } from '../model/specs/self-check.ts';
import { sidecarSpec } from '../model/specs/sidecars.ts';
import { containerOf, nameOf } from '../model/specs/specs.ts';
import { isFrozen } from '../store/encoding/footprint.ts';
import type { ObjectTypes, ReadTx } from '../store/types.ts';
import { clusterViolations } from './cluster.ts';
import { logDriverWarnings } from './log-driver.ts';
import { networkOverLimits } from './network.ts';
import { nodeOverLimits } from './node.ts';
import { protectionWarnings } from './protection/service.ts';
import { overrideWarnings } from './routes/entry-ports.ts';
import { hostWarnings, routeLabelWarnings } from './routes/warnings.ts';
import { fileOverLimits } from './secret.ts';
import { containerWarnings } from './service/container.ts';
import { footprintOverLimits, specOverLimits } from './service/limits.ts';
import { optionWarnings } from './service/options.ts';
import { autoscaleWarnings, policyLabelWarnings } from './service/policies.ts';
import { attachmentViolations, attachmentWarnings } from './service/references.ts';
import { serviceViolations } from './service/spec.ts';
import { volumePolicyWarnings } from './service/volumes/policy.ts';
import type { Violations } from './violations.ts';

/** Reports of what an earlier release stored and a request could not store today. */

const WARNINGS_MAX = 10;
const MESSAGE_MAX = 400;
const FROZEN =
  'The service is over a limit: it keeps its tasks, and gets no more until it is scaled down or its spec is reduced';

const KINDS = ['cluster', 'service', 'network', 'node', 'secret', 'config'] as const;
type Checked = (typeof KINDS)[number];

const CHECKS: {
  [K in Checked]: (spec: NonNullable<ObjectTypes[K]['spec']>, tx: ReadTx) => Violations;
} = {
  cluster: clusterViolations,
  *service(spec, tx) {
    yield* specOverLimits(spec);
    yield* footprintOverLimits(tx, spec);
  },
  network: networkOverLimits,
  node: nodeOverLimits,
  secret: fileOverLimits,
  config: fileOverLimits,
};

/** By spec; '' for one within the limits. */
const reports = new WeakMap<object, string>();
/** Clients poll a service while it converges. */
const warningsBySpec = new WeakMap<ServiceSpec, Set<string>>();

/** What a user must know of a stored service: settings without effect, and rules that it breaks. */
export function serviceWarnings(tx: ReadTx, spec: ServiceSpec | undefined): string[] {
  return [...specWarnings(tx, spec), ...hostWarnings(tx, spec), ...overrideWarnings(tx, spec)];
}

/** The warnings that do not depend on other services. */
export function specWarnings(tx: ReadTx, spec: ServiceSpec | undefined): string[] {
  if (!spec) return [];
  let warnings = warningsBySpec.get(spec);
  if (!warnings) {
    warnings = new Set();
    for (const warning of allWarnings(tx, spec)) {
      if (warnings.add(shortened(warning)).size === WARNINGS_MAX) break;
    }
    warningsBySpec.set(spec, warnings);
  }
  const [service] = tx.find('service', { name: nameOf(spec) });
  return [
    ...warnings,
    ...scheduleWarnings(service),
    ...autoscaleWarnings(tx, service),
    ...reservedPortWarnings(tx, service).slice(0, WARNINGS_MAX),
  ];
}

/** One line for each stored object that is over a limit. */
export async function objectsOverLimits(
  pacing: Pacing,
  view: <T>(read: (tx: ReadTx) => T) => T,
): Promise<string[]> {
  const slices = new TimeSlices(pacing, 'control: check stored objects');
  const lines: string[] = [];
  for (const kind of KINDS) {
    for (const object of view((tx) => [...tx.all(kind)])) {
      const line = view((tx) => reportOf(tx, kind, object));
      if (line) lines.push(line);
      if (slices.isUsedUp) await slices.next();
    }
  }
  return lines;
}

function* allWarnings(tx: ReadTx, spec: ServiceSpec): Iterable<string> {
  if (isFrozen(tx, spec)) yield FROZEN;
  const attachments = attachmentsOf(tx, spec);
  const rules = [
    serviceViolations(spec),
    attachmentViolations(spec, attachments),
    footprintOverLimits(tx, spec),
  ];
  for (const violations of rules) {
    for (const { error, redacted } of violations)
      yield `The stored spec is no longer valid: ${redacted ?? withoutHiddenValues(error.message)}`;
  }
  const container = containerOf(spec);
  if (container) yield* containerWarnings(container);
  if (spec.annotations?.labels[INCLUDE_UNREADY_LABEL]) {
    yield `The service label ${INCLUDE_UNREADY_LABEL} is ignored: set it as a container label`;
  }
  yield* routeLabelWarnings(spec);
  yield* policyLabelWarnings(spec);
  yield* selfCheckWarnings(tx, spec);
  yield* optionWarnings(spec);
  yield* volumePolicyWarnings(tx, spec);
  yield* protectionWarnings(tx, spec);
  yield* constraintWarnings(spec.task?.placement?.constraints ?? []);
  yield* attachmentWarnings(attachments);
  yield* logDriverWarnings(spec.task?.logDriver);
  for (const sidecar of sidecarsIn(spec.task)) {
    yield* [
      ...(sidecar.container ? containerWarnings(sidecar.container) : []),
      ...optionWarnings(sidecarSpec({ networks: [] }, sidecar)),
      ...logDriverWarnings(sidecar.logDriver),
    ].map((text) => sidecarText(sidecar.name, text));
  }
}

function reportOf<K extends Checked>(tx: ReadTx, kind: K, object: ObjectTypes[K]): string {
  const { id, spec } = object;
  if (!spec) return '';
  let report = reports.get(spec);
  if (report === undefined) {
    const [first] = CHECKS[kind](spec, tx);
    const name = (kind !== 'node' && spec.annotations?.name) || id;
    const subject = kind === 'cluster' ? 'swarm spec' : `${kind} ${name}`;
    const effect = kind === 'service' && isFrozen(tx, spec as ServiceSpec) ? `. ${FROZEN}` : '';
    report = first ? `${subject}: ${shortened(first.error.message)}${effect}` : '';
    reports.set(spec, report);
  }
  return report;
}

function shortened(message: string): string {
  return message.length > MESSAGE_MAX ? `${message.slice(0, MESSAGE_MAX)}…` : message;
}
