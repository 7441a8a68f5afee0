// One service or job: its state, logs and terminal.

import { useState } from 'preact/hooks';
import type { ServiceRow } from '../../common/api/dashboard.ts';
import type { Resources, ServiceObject } from '../../common/api/docker/objects.ts';
import { ROUTES_LABEL } from '../../common/edge/routes/route.ts';
import { spacedBinarySize } from '../../common/formats/units.ts';
import { commandLine } from '../../common/stacks/plan-values.ts';
import { fieldChanges } from '../../common/stacks/spec-changes.ts';
import { releaseFacts } from '../../common/workloads/release-facts.ts';
import { Promote, Restart, RollBack, RunNow, Scale, StopOrStart } from '../actions/services.tsx';
import { EditService } from '../editor/editor.tsx';
import { Logs } from '../logs/logs.tsx';
import { hasMetrics, Metrics } from '../metrics/service-metrics.tsx';
import { previousSpecOf } from '../state/autoscale.ts';
import { compareNames, cpuText, labelsText, portText, withoutDigest } from '../state/format.ts';
import { lookUp } from '../state/names.ts';
import type { Route } from '../state/route.ts';
import { rolloutStatus, serviceStatus } from '../state/status.ts';
import { Terminal } from '../terminal/terminal.tsx';
import {
  Banner,
  Card,
  EmptyCard,
  ErrorMessage,
  Facts,
  NotFound,
  PageHeader,
  Tabs,
  Time,
} from '../ui/basics.tsx';
import { UsageCharts } from '../ui/charts.tsx';
import { useAllowed, useSwarm } from '../ui/context.ts';
import { FieldDiff } from '../ui/diff.tsx';
import { NetworkLink, StackLink } from '../ui/links.tsx';
import { useResource } from '../ui/requests.ts';
import { FindingsOf } from './findings.tsx';
import { jobStatus, RunList, scheduleText } from './jobs.tsx';
import { ServiceRoutes } from './routes.tsx';
import { Replicas } from './services.tsx';
import { TaskList } from './tasks.tsx';

interface Props {
  readonly service: ServiceRow;
}

export function ServicePage({ section, id: ref, tab }: Route) {
  const swarm = useSwarm();
  const id = lookUp(swarm.tables.services, ref)[0]?.id ?? '';
  const [service, job] = [swarm.tables.services.get(id), swarm.tables.jobs.get(id)];
  const tabs = [
    { path: '', title: 'Summary', View: Summary, isAllowed: true },
    {
      path: 'logs',
      title: 'Logs',
      View: ServiceLogs,
      isAllowed: useAllowed('logs', service?.stack),
    },
    {
      path: 'terminal',
      title: 'Terminal',
      View: TaskTerminal,
      isAllowed: useAllowed('exec', service?.stack),
    },
    {
      path: 'edit',
      title: 'Edit',
      View: EditService,
      isAllowed: useAllowed('deploy', service?.stack),
    },
  ].filter(({ isAllowed }) => isAllowed);
  if (!service) return <NotFound noun="service" section={section} />;
  const current = tabs.find(({ path }) => path === tab) ?? tabs[0]!;
  const status =
    job && !service.isStopped ? jobStatus(job) : serviceStatus(service, swarm.healthOf(id));
  return (
    <>
      <PageHeader title={service.name} section={section} status={status}>
        <Scale service={service} />
        <Restart service={service} />
        <StopOrStart service={service} />
        <Promote service={service} />
        <RollBack service={service} />
        <RunNow service={service} />
      </PageHeader>
      {tabs.length > 1 && <Tabs tabs={tabs} route={{ section, id: ref, tab: current.path }} />}
      <current.View key={id} service={service} />
    </>
  );
}

function Summary({ service }: Props) {
  const { tables, usage } = useSwarm();
  const { id, stack, image, mode, update, ports, updatedAt } = service;
  const job = tables.jobs.get(id);
  const { value, error } = useResource<ServiceObject>(`/services/${id}`, updatedAt);
  const changes = value?.PreviousSpec ? fieldChanges(previousSpecOf(value), value.Spec) : [];
  // A finding reports the stop.
  const warnings = value?.Warnings?.filter((one) => !one.startsWith('the service is stopped')).join(
    '\n',
  );
  const rollout = !job && rolloutStatus(service);
  const networks = service.networkIds.flatMap((networkId) => tables.networks.get(networkId) ?? []);
  return (
    <>
      {rollout && <Banner tone={rollout.tone}>{rollout.label}</Banner>}
      {service.isSleeping && (
        <Banner tone="idle">
          Sleeping: the next request to one of its routes starts a task. Calls to its VIP do not.
        </Banner>
      )}
      <FindingsOf id={id} />
      <ErrorMessage error={error} />
      {warnings && <Banner tone="warn">{warnings}</Banner>}
      {value && hasMetrics(value) && <Metrics service={value} />}
      <div class="columns">
        <Card title="Details">
          <Facts
            facts={{
              Replicas: !job && <Replicas service={service} />,
              Rollout: !job && update?.message,
              Schedule: job && scheduleText(job),
              'Next run': job?.Cron?.NextRun && <Time at={job.Cron.NextRun} />,
              Mode: mode,
              Stack: stack && <StackLink name={stack} />,
              Image: <code title={image}>{withoutDigest(image)}</code>,
              Ports: ports.map(portText).join(', '),
              Networks:
                networks.length > 0 &&
                networks.map((network) => (
                  <div key={network.id}>
                    <NetworkLink id={network.id} />
                  </div>
                )),
              ...(value && specFacts(value)),
              Updated: <Time at={updatedAt} />,
            }}
          />
        </Card>
        {value?.Releases && (
          <Card title="Releases">
            <Facts
              facts={Object.fromEntries(
                releaseFacts(value.Releases, (time) => new Date(time).toLocaleString()),
              )}
            />
          </Card>
        )}
        {changes.length > 0 && (
          <Card title="Last change">
            <div class="padded">
              <FieldDiff fields={changes} />
            </div>
          </Card>
        )}
      </div>
      {value?.Spec.Labels?.[ROUTES_LABEL] && <ServiceRoutes id={id} />}
      {job && <RunList job={job} />}
      {!service.isStopped && (usage.service.cpu.length > 0 || service.running > 0) && (
        <UsageCharts series={usage.service} />
      )}
      <TaskList of="serviceId" id={id} />
    </>
  );
}

function specFacts({ Spec: { TaskTemplate, Labels } }: ServiceObject) {
  const { Command = [], Args = [], Mounts = [] } = TaskTemplate.ContainerSpec ?? {};
  const command = commandLine([...Command, ...Args]);
  const labels = labelsText(Labels ?? {});
  return {
    Command: command && <code>{command}</code>,
    Sidecars:
      TaskTemplate.Sidecars?.length &&
      TaskTemplate.Sidecars.map(({ Name, ContainerSpec }) => (
        <div key={Name}>
          {Name} <code class="muted">{withoutDigest(ContainerSpec?.Image ?? '')}</code>
        </div>
      )),
    Mounts: Mounts.map(({ Source, Type, Target }) => `${Source || Type} → ${Target}`).join('\n'),
    Limits: resourcesText(TaskTemplate.Resources?.Limits),
    Reservations: resourcesText(TaskTemplate.Resources?.Reservations),
    Constraints: TaskTemplate.Placement?.Constraints?.join('\n'),
    Labels: labels && <code>{labels}</code>,
  };
}

function resourcesText({ NanoCPUs, MemoryBytes }: Resources = {}): string {
  return [NanoCPUs && cpuText(NanoCPUs / 1e9), MemoryBytes && spacedBinarySize(MemoryBytes)]
    .filter(Boolean)
    .join(', ');
}

function ServiceLogs({ service }: Props) {
  const swarm = useSwarm();
  const taskName = (id: string) => {
    const task = swarm.tables.tasks.get(id);
    return task && swarm.taskName(task);
  };
  return (
    <Logs key={service.id} service={service.id} taskName={taskName} isOnline={!swarm.outage} />
  );
}

/** Opens only on request: an exec is audited, and visiting a link must not start one. */
function TaskTerminal({ service }: Props) {
  const swarm = useSwarm();
  const [session, setSession] = useState<{ container: string; number: number }>();
  const choices = swarm.tables.tasks
    .where('serviceId', service.id)
    .filter(({ state, containerId }) => state === 'running' && containerId)
    .flatMap((task) => {
      const label = `${swarm.taskName(task)}${task.isCanary ? ' (canary)' : ''} on ${swarm.nodeName(task.nodeId)}`;
      const sidecars = (task.sidecars ?? []).map(({ name, containerId }) => ({
        containerId,
        label: `${label}: sidecar ${name}`,
      }));
      return [{ containerId: task.containerId, label }, ...sidecars];
    })
    .sort((a, b) => compareNames(a.label, b.label));
  const open = (event: SubmitEvent) => {
    event.preventDefault();
    const container = String(new FormData(event.currentTarget as HTMLFormElement).get('container'));
    setSession({ container, number: (session?.number ?? 0) + 1 });
  };
  return (
    <>
      {choices.length === 0 ? (
        <EmptyCard title="No running task">A terminal needs a running container.</EmptyCard>
      ) : (
        <form class="toolbar" onSubmit={open}>
          <select name="container" aria-label="Task">
            {choices.map(({ containerId, label }) => (
              <option key={containerId} value={containerId}>
                {label}
              </option>
            ))}
          </select>
          <button type="submit" class="primary">
            Open terminal
          </button>
        </form>
      )}
      {session && <Terminal key={session.number} container={session.container} />}
    </>
  );
}
