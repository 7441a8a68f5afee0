import type { Finding, TaskEvidence } from '../../../../common/api/health/findings.ts';
import type { Clock } from '../../../../common/async/clock.ts';
import { within } from '../../../../common/async/deadline.ts';
import { abbreviate } from '../../../../common/base/abbreviate.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { FINDING_LIMITS } from '../../../../common/limits/findings.ts';
import { SIDECAR_LABEL } from '../../../../common/workloads/options/sidecars.ts';
import type { ManagerApi } from '../../../../manager/index.ts';

interface Components {
  readonly manager: Pick<ManagerApi, 'subscribeLogs'>;
  readonly clock: Clock;
}

const { logTasks, logLine, logTimeout } = FINDING_LIMITS;

/** Adds the last `lines` log lines of their tasks to the first findings. Never fails. */
export function withLogs(
  components: Components,
  findings: readonly Finding[],
  lines: number,
): Promise<Finding[]> {
  const quoted = new Set<string>();
  return Promise.all(
    findings.map(async (finding) => {
      const { object, severity, task } = finding;
      if (!task?.containerId || quoted.size >= logTasks.max) return finding;
      if (severity === 'info' && object.type !== 'task') return finding;
      // A paused update and the crash loop behind it would quote the same lines.
      const failure = `${object.id} ${task.error ?? task.id}`;
      if (quoted.has(failure)) return finding;
      quoted.add(failure);
      return { ...finding, ...(await lastLines(components, task, lines)) };
    }),
  );
}

async function lastLines(
  { manager, clock }: Components,
  task: TaskEvidence,
  lines: number,
): Promise<Pick<Finding, 'logs' | 'logsError'>> {
  const request = {
    selector: { serviceIds: [], nodeIds: [], taskIds: [task.id] },
    // The wire has -n-1 for the last n lines.
    options: { streams: [], follow: false, tail: -lines - 1 },
  };
  const { sidecar = '' } = task;
  const late = () => new Error(`node ${task.node} did not respond within ${logTimeout.max} s`);
  try {
    return await within(clock, { ms: logTimeout.max * 1000, late }, async (signal) => {
      const logs: string[] = [];
      for await (const { attrs, data } of manager.subscribeLogs(request, signal)) {
        if ((attrs[SIDECAR_LABEL] ?? '') !== sidecar) continue;
        logs.push(abbreviate(Buffer.from(data).toString().trimEnd(), logLine.max));
        // A node may send more lines than requested.
        if (logs.length > lines) logs.shift();
      }
      return { logs };
    });
  } catch (error) {
    return { logsError: errorMessage(error).replace(/^warning: incomplete .*reasons: /, '') };
  }
}
