import type { JobObject, JobRunObject } from '../../common/api/workloads/jobs.ts';
import { RunNow } from '../actions/services.tsx';
import { shortDuration } from '../state/format.ts';
import { type Status, stateStatus } from '../state/status.ts';
import { Badge, Empty, PageHeader, Time } from '../ui/basics.tsx';
import { useSwarm } from '../ui/context.ts';
import { ServiceLink } from '../ui/links.tsx';
import { List } from '../ui/list.tsx';

export function Jobs() {
  const { jobs, services } = useSwarm().tables;
  const action = ({ ID }: JobObject) => {
    const service = services.get(ID);
    return service && <RunNow service={service} />;
  };
  return (
    <>
      <PageHeader title="Jobs" />
      <List
        noun="jobs"
        rows={jobs.sorted()}
        keyOf={({ ID }) => ID}
        textOf={(job) => `${job.Name} ${jobStatus(job).label} ${scheduleText(job)}`}
        columns={[
          { title: 'Job', cell: ({ ID, Name }) => <ServiceLink id={ID} label={Name} /> },
          { title: 'Last run', cell: (job) => <Badge {...jobStatus(job)} /> },
          {
            title: 'Started',
            isWideOnly: true,
            cell: ({ Runs }) => <Time at={Runs[0]?.StartedAt} />,
          },
          { title: 'Schedule', isWideOnly: true, cell: (job) => <code>{scheduleText(job)}</code> },
          { title: 'Next run', cell: ({ Cron }) => <Time at={Cron?.NextRun} /> },
          { title: 'Actions', isTitleHidden: true, cell: action },
        ]}
        empty={
          <Empty title="No jobs" command="swarmctl service create --mode replicated-job IMAGE">
            A job runs to completion, once or on a cron schedule.
          </Empty>
        }
      />
    </>
  );
}

export function RunList({ job }: { job: JobObject }) {
  return (
    <List
      noun="runs"
      title="Runs"
      rows={job.Runs}
      keyOf={(run) => `${run.Number} ${run.ScheduledAt}`}
      textOf={(run) => `${run.Number} ${run.State} ${run.Message}`}
      columns={[
        { title: 'Run', cell: (run) => run.Number ?? '–' },
        { title: 'State', cell: (run) => <Badge {...runStatus(run)} /> },
        { title: 'Started', cell: (run) => <Time at={run.StartedAt ?? run.ScheduledAt} /> },
        { title: 'Duration', isWideOnly: true, cell: durationOf },
        {
          title: 'Trigger',
          isWideOnly: true,
          cell: (run) => (run.ScheduledAt ? 'schedule' : 'manual'),
        },
        { title: 'Message', cell: (run) => <span class="wrap">{run.Message}</span> },
      ]}
      empty={<Empty title="This job has not run yet" />}
    />
  );
}

export function jobStatus({ Runs: [last] }: JobObject): Status {
  return last ? runStatus(last) : { tone: 'idle', label: 'never run' };
}

export function scheduleText({ Cron }: JobObject): string {
  if (!Cron) return 'manual';
  return `${Cron.Schedule} ${Cron.Timezone}${Cron.Suspended ? ' (suspended)' : ''}`;
}

function runStatus({ State }: JobRunObject): Status {
  return State === 'running' ? { tone: 'busy', label: State } : stateStatus(State);
}

function durationOf({ StartedAt, EndedAt }: JobRunObject): string {
  return StartedAt && EndedAt ? shortDuration(Date.parse(EndedAt) - Date.parse(StartedAt)) : '';
}
