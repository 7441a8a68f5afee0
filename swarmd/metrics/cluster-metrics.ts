import { X509Certificate } from 'node:crypto';
import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import {
  activeCanary,
  type ControllerStats,
  failedRelease,
  isSleeping,
  jobOutcome,
  type ManagerApi,
  nodeName,
  type ReadTx,
  scaleLimitOf,
  stackOf,
  stackState,
} from '../../manager/index.ts';
import { JobRun_State as RunState, type Service } from '../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability } from '../../proto/gen/swarm/specs.ts';
import { NodeRole, NodeState } from '../../proto/gen/swarm/types.ts';
import { updateStateOf } from '../api/convert/services/service.ts';
import { listCertificates } from '../api/entry/route-list.ts';
import { countTasks } from '../api/routes/services/counts.ts';
import { BACKUP_HELP, collectBackups } from './backup-metrics.ts';
import { RestartCounter } from './restart-counter.ts';
import { type AddSample, Samples } from './samples.ts';

const POLICY_HELP = {
  swarm_service_canary_share_ratio:
    'Share of the requests that a running canary gets, from 0 to 1.',
  swarm_service_canary_failed: "1 if a service's latest release failed as a canary, otherwise 0.",
  swarm_service_autoscale_min_replicas: 'Minimum number of replicas of an autoscaled service.',
  swarm_service_autoscale_max_replicas: 'Maximum number of replicas of an autoscaled service.',
  swarm_service_autoscale_limited:
    '1 for the cause that keeps a service below the replicas that its load demands.',
  swarm_service_sleeping: '1 if an autoscaled service is scaled to zero, otherwise 0.',
} as const;

const HELP = {
  swarm_service_replicas_desired: 'Number of tasks that a service should have running.',
  swarm_service_replicas_running: 'Number of running tasks of a service.',
  swarm_service_restarts_total:
    'Tasks that replaced an exited or failed one while this manager was the leader.',
  swarm_service_update_state: "1 for the state of a service's last update.",
  ...POLICY_HELP,
  swarm_job_failed: '1 if the last finished run of a job failed or timed out, otherwise 0.',
  swarm_job_last_success_timestamp_seconds:
    'End of the last successful run in the history of a cron job, in Unix seconds.',
  swarm_stack_state: '1 for the state of a stack.',
  swarm_node_state: '1 for the state of a node.',
  swarm_ca_expiry_timestamp_seconds: 'Expiry of the root CA certificate, in Unix seconds.',
  swarm_certificate_expiry_timestamp_seconds:
    "Expiry of a routed host's certificate, in Unix seconds.",
  swarm_certificate_state: "1 for the state of a routed host's certificate.",
  ...BACKUP_HELP,
  swarm_webhook_failures: 'Consecutive failed attempts to notify a webhook.',
  swarm_controller_queue_depth: 'Keys of a controller that are due and have not started.',
  swarm_controller_failing_keys: 'Keys of a controller whose last attempt failed.',
  swarm_controller_reconciles_total: 'Finished attempts of a controller.',
  swarm_controller_reconcile_duration_seconds_total:
    'Duration of the finished attempts of a controller, in seconds.',
  swarm_controller_errors_total: 'Failed attempts of a controller.',
} as const;

type Add = AddSample<keyof typeof HELP>;

/**
 * The metrics of the swarm's objects and controllers. Only the leader has samples, so sums over managers count
 * nothing twice.
 */
export class ClusterMetrics {
  readonly #pacing: Pacing;
  readonly #restarts = new RestartCounter();

  constructor(pacing: Pacing) {
    this.#pacing = pacing;
  }

  async scrape(manager: ManagerApi | undefined): Promise<string> {
    this.#restarts.follow(manager);
    const samples = new Samples(HELP);
    const { add } = samples;
    if (manager?.isLeader) {
      for (const stats of manager.stats()?.controllers ?? []) collectController(stats, add);
      // A view of the committed state may be kept across time slices.
      const steps = this.#collect(
        manager.readLocal((tx) => tx),
        add,
      );
      await new TimeSlices(this.#pacing, 'metrics: cluster objects').run(steps);
    }
    return samples.format();
  }

  *#collect(tx: ReadTx, add: Add): Generator<void> {
    for (const service of [...tx.all('service')]) {
      this.#collectService(tx, service, add);
      yield;
    }
    for (const { id, role, spec, status } of [...tx.all('node')]) {
      const labels = {
        node: nodeName(tx, id),
        node_id: id,
        role: NodeRole[role].toLowerCase(),
        availability: Availability[spec?.availability ?? Availability.ACTIVE].toLowerCase(),
        state: NodeState[status?.state ?? NodeState.UNKNOWN].toLowerCase(),
      };
      add('swarm_node_state', labels, 1);
      yield;
    }
    yield* collectCertificates(tx, new Date(this.#pacing.clock.now()), add);
    yield* collectBackups(tx, this.#pacing.clock.now(), add);
    for (const stack of tx.all('stack')) {
      add(
        'swarm_stack_state',
        { stack: stack.spec?.annotations?.name ?? '', state: stackState(stack) },
        1,
      );
    }
    for (const { spec, lastAttempt } of tx.all('webhook')) {
      add(
        'swarm_webhook_failures',
        { webhook: spec?.annotations?.name ?? '' },
        lastAttempt?.failures ?? 0,
      );
    }
    for (const { rootCa } of tx.all('cluster')) {
      if (!rootCa?.caCert.length) continue;
      const { validTo } = new X509Certificate(rootCa.caCert);
      add('swarm_ca_expiry_timestamp_seconds', {}, Date.parse(validTo) / 1_000);
    }
  }

  #collectService(tx: ReadTx, service: Service, add: Add): void {
    const labels = {
      service: service.spec?.annotations?.name ?? '',
      stack: stackOf('service', service) ?? '',
    };
    add('swarm_service_restarts_total', labels, this.#restarts.of(service.id));
    if (service.cronStatus) {
      const results = [RunState.SUCCEEDED, RunState.FAILED, RunState.TIMED_OUT];
      const runs = service.cronStatus.runs.filter(({ state }) => results.includes(state));
      const success = runs.findLast(({ state }) => state === RunState.SUCCEEDED);
      add('swarm_job_failed', labels, runs.at(-1) === success ? 0 : 1);
      if (success?.endedAt)
        add('swarm_job_last_success_timestamp_seconds', labels, success.endedAt.getTime() / 1_000);
    } else if (service.jobStatus) {
      add('swarm_job_failed', labels, jobOutcome(tx, service).state === 'failed' ? 1 : 0);
    } else {
      const { DesiredTasks, RunningTasks, CompletedTasks } = countTasks(tx, service);
      // A replica that has completed is not meant to run, and must not fire an alert.
      const completed = service.spec?.mode?.$case === 'replicated' ? CompletedTasks : 0;
      add('swarm_service_replicas_desired', labels, Math.max(0, DesiredTasks - completed));
      add('swarm_service_replicas_running', labels, RunningTasks);
      add('swarm_service_update_state', { ...labels, state: updateStateOf(service) || 'none' }, 1);
      collectPolicies(service, labels, add);
    }
  }
}

function* collectCertificates(tx: ReadTx, now: Date, add: Add): Generator<void> {
  for (const { Host: host, TLS: tls, State: state, NotAfter } of yield* listCertificates(tx, now)) {
    add('swarm_certificate_state', { host, tls, state }, 1);
    if (NotAfter)
      add(
        'swarm_certificate_expiry_timestamp_seconds',
        { host, tls },
        Date.parse(NotAfter) / 1_000,
      );
    yield;
  }
}

function collectController(stats: ControllerStats, add: Add): void {
  const labels = { controller: stats.name };
  add('swarm_controller_queue_depth', labels, stats.queueDepth);
  add('swarm_controller_failing_keys', labels, stats.failingKeys);
  add('swarm_controller_reconciles_total', labels, stats.attempts);
  add('swarm_controller_reconcile_duration_seconds_total', labels, stats.durationMs / 1_000);
  add('swarm_controller_errors_total', labels, stats.errors);
}

function collectPolicies(
  service: Service,
  labels: Readonly<Record<string, string>>,
  add: AddSample<keyof typeof POLICY_HELP>,
): void {
  const canary = activeCanary(service);
  if (canary) add('swarm_service_canary_share_ratio', labels, canary.share / 100);
  if (service.canaryStatus)
    add('swarm_service_canary_failed', labels, failedRelease(service) ? 1 : 0);
  const policy = service.spec?.autoscale;
  if (!policy) return;
  add('swarm_service_autoscale_min_replicas', labels, policy.min);
  add('swarm_service_autoscale_max_replicas', labels, policy.max);
  add('swarm_service_sleeping', labels, isSleeping(service) ? 1 : 0);
  const limit = scaleLimitOf(service);
  if (limit) add('swarm_service_autoscale_limited', { ...labels, cause: limit.cause }, 1);
}
