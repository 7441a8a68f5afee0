import type { DrainStatus, DrainStep } from '../../../../common/api/cluster/maintenance.ts';
import {
  CLUSTER_VOLUMES_PATH,
  type ClusterVolumes,
  type VolumeCopyObject,
} from '../../../../common/api/data/cluster-volumes.ts';
import type { NodeObject, TaskObject } from '../../../../common/api/docker/objects.ts';
import { sleep, systemClock } from '../../../../common/async/clock.ts';
import { retry } from '../../../../common/async/retry.ts';
import { plural, truncatedList } from '../../../../common/base/text.ts';
import { PROVISION_LIMITS } from '../../../../common/limits/provision.ts';
import { CliError } from '../../../base/cli-error.ts';
import { currentOutcomes } from '../../../service/progress/outcome.ts';
import { blockedLines, describeStep, followDrain } from '../../swarm/drain.ts';
import type { Report } from '../install.ts';
import type { Managers } from '../managers.ts';
import { eventually } from '../node-steps.ts';
import { nodeName } from '../plan/membership.ts';
import { newFaults, type ServiceFault, serviceFaults } from './services.ts';

export const DEFAULT_TIMEOUT_S = PROVISION_LIMITS.maintenance.max;
const POLL_MS = 1_000;
/** A task that crashes soon after its start must not pass. */
const HEALTHY_POLLS = 4;

/** The reads, drains and waits that removing, rebooting and destroying share. They outlast an election. */
export class ClusterOperator {
  readonly managers: Managers;
  readonly #timeoutMs: number;

  constructor(managers: Managers, timeoutMs = DEFAULT_TIMEOUT_S * 1000) {
    this.managers = managers;
    this.#timeoutMs = timeoutMs;
  }

  get<T>(path: string): Promise<T> {
    return eventually(() => this.managers.get<T>(path));
  }

  post<T>(path: string): Promise<T> {
    return eventually(() => this.managers.request<T>('POST', path));
  }

  /** Repeats `check` until it does not throw, or the timeout has passed. */
  waitFor<T>(check: () => Promise<T>): Promise<T> {
    return retry(systemClock, { delayMs: POLL_MS, timeoutMs: this.#timeoutMs }, check);
  }

  /** Includes those that have ended. */
  tasksOn({ ID }: NodeObject): Promise<TaskObject[]> {
    return this.get(`/tasks?filters=${JSON.stringify({ node: [ID] })}`);
  }

  async volumeCopies(): Promise<readonly VolumeCopyObject[]> {
    const read = () => this.managers.getFromAllNodes<ClusterVolumes>(CLUSTER_VOLUMES_PATH);
    return (await eventually(read)).Volumes;
  }

  async faults(): Promise<ServiceFault[]> {
    return serviceFaults(await eventually(() => currentOutcomes(this.managers)));
  }

  async previewDrain({ ID }: NodeObject, moveVolumes: boolean): Promise<readonly DrainStep[]> {
    const path = `/nodes/${ID}/drain?dryRun=1&moveVolumes=${moveVolumes}`;
    return (await this.post<DrainStatus>(path)).Steps;
  }

  /** Returns when only expected steps are left. Throws CliError if another one is blocked. */
  async drain(
    node: NodeObject,
    { moveVolumes, isExpected }: { moveVolumes: boolean; isExpected(step: DrainStep): boolean },
    report: Report,
  ): Promise<void> {
    const path = `/nodes/${node.ID}/drain`;
    report('draining');
    await this.post(`${path}?moveVolumes=${moveVolumes}`);
    const show = (steps: readonly DrainStep[]) => {
      const step = steps.find(({ State }) => State === 'moving') ?? steps[0];
      // A job or a large volume can take hours, so a log names it too.
      const isSlow = step?.Action === 'move-volume' || step?.Action === 'finish';
      const status = isSlow ? `draining: ${step.Name}` : 'draining';
      report(status, step && `(${steps.length} left; ${describeStep(step)})`);
    };
    const read = () => this.get<DrainStatus>(path);
    const blocked = await followDrain(nodeName(node), { read, show, isExpected });
    const unexpected = blocked.filter((step) => !isExpected(step));
    if (unexpected.length === 0) return;
    throw new CliError(['the drain is blocked:', ...blockedLines(unexpected)].join('\n'));
  }

  /** Waits until the services have no faults but those of `before`. */
  async awaitServices(before: readonly ServiceFault[], report: Report): Promise<void> {
    report('waiting for the services');
    await this.waitFor(async () => {
      for (let poll = 0; poll < HEALTHY_POLLS; poll++) {
        if (poll > 0) await sleep(systemClock, POLL_MS);
        const faults = newFaults(await this.faults(), before);
        if (faults.length === 0) continue;
        const names = [...new Set(faults.map(({ service }) => service))];
        report('waiting for the services', `(${truncatedList(names, 3)})`);
        const lines = faults.slice(0, 10).map(({ service, text }) => `  ${service}: ${text}`);
        const remedy = `See \`swarmctl why ${names[0]}\`. To go on regardless, add --force.`;
        throw new CliError(['services are not healthy:', ...lines, remedy].join('\n'));
      }
    });
  }

  /**
   * Waits until the tasks that are told to stop have exited. A start-first task without a replacement
   * outlasts even a forced drain, and stops when its node leaves.
   */
  awaitStopped(node: NodeObject): Promise<void> {
    return this.waitFor(async () => {
      const running = (await this.tasksOn(node)).filter(
        ({ DesiredState, Status }) =>
          DesiredState !== 'running' && ['starting', 'running'].includes(Status.State),
      );
      if (running.length > 0) throw new CliError(`${plural(running.length, 'task')} did not stop`);
    });
  }
}
