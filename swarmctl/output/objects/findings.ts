import { mergedByCause } from '../../../common/api/health/by-cause.ts';
import {
  type Check,
  checkLabel,
  type Diagnosis,
  type Finding,
  type ObjectRef,
} from '../../../common/api/health/findings.ts';
import { releaseFacts } from '../../../common/workloads/release-facts.ts';
import { ago } from '../human.ts';
import { escapeLine } from '../text-output.ts';
import { wrapped } from '../wrap.ts';

export function diagnosisLines(diagnosis: Diagnosis, now: number): string[] {
  const {
    object,
    status,
    serving,
    verdict,
    checks = [],
    releases = {},
    findings,
    omitted,
  } = diagnosis;
  const state = isHealthy(diagnosis)
    ? ' is healthy'
    : verdict === 'unknown'
      ? ' is in an unknown state'
      : '';
  const note = state || serving === undefined ? '' : `, ${serving ? '' : 'not '}serving`;
  const lines = [escapeLine(`${title(object)}${state}: ${status}${note}`)];
  lines.push(...checks.flatMap(checkLines));
  for (const [label, text] of releaseFacts(releases, (time) => ago(time, now))) {
    // A finding gives the cause.
    if (label !== 'Cause') lines.push(...wrappedWithCommands(text, `  ${label}:`.padEnd(13)));
  }
  for (const finding of mergedByCause(findings)) {
    const isOwn = finding.object.type === object.type && finding.object.id === object.id;
    lines.push('', ...findingLines(finding, now, { named: !isOwn }));
  }
  if (omitted > 0)
    lines.push('', `${omitted} more findings: ask about a service or node to see them.`);
  return lines;
}

/** A daemon before 0.4.0 gives no verdict. */
export function isHealthy({ verdict, findings, serving }: Diagnosis): boolean {
  return verdict ? verdict === 'healthy' : findings.length === 0 && serving !== false;
}

function checkLines({ name, state, summary }: Check): string[] {
  const label = checkLabel(name);
  const verdict = state === 'error' || state === 'warning' ? state.toUpperCase() : state;
  return wrappedWithCommands(summary, escapeLine(`  ${label.padEnd(13)}${verdict.padEnd(9)}`));
}

/** Errors and logs come from containers, so no value may start a line of its own. */
export function findingLines(
  finding: Finding,
  now: number,
  { named }: { named: boolean },
): string[] {
  const { severity, object, summary, details, since, advice } = finding;
  const subject = named && object.type !== 'swarm' ? `${title(object)}: ` : '';
  const text = (value: string, lead: string) =>
    wrappedWithCommands(value, lead, /"swarmctl\s[^"]*"/g);
  return [
    ...text(`${subject}${summary}`, `${severity.toUpperCase()}: `),
    ...details.flatMap((detail) => text(detail, '  - ')),
    ...(since ? [`  Since: ${since.replace(/\.\d+/, '')} (${ago(since, now).toLowerCase()})`] : []),
    ...logLines(finding).map(escapeLine),
    ...(advice ? wrappedWithCommands(advice, '  Next:  ') : []),
  ];
}

/** A quoted command stays on one line, so that it can be copied. */
function wrappedWithCommands(text: string, lead: string, commands = /"[^"]*"/g): string[] {
  // After escaping, the text has no NUL of its own.
  const glued = escapeLine(text).replace(commands, (command) => command.replaceAll(' ', '\0'));
  return wrapped(glued, lead).map((line) => line.replaceAll('\0', ' '));
}

function logLines({ task, logs, logsError }: Finding): string[] {
  if (logsError) return [`  Logs:  not available: ${logsError}`];
  if (!task || !logs || logs.length === 0) return [];
  const lines = logs.map((line) => `    | ${line.replaceAll('\t', '  ')}`);
  return [`  Logs:  task ${task.id.slice(0, 12)} (${task.name})`, ...lines];
}

function title({ type, name }: ObjectRef): string {
  return type === 'swarm' ? 'swarm' : `${type} ${name}`;
}
