// Backups: the targets, what is backed up and when, and the recent runs.

import type { BackupRunObject, BackupTargetObject } from '../../../common/api/data/backups.ts';
import { hasRunEnded } from '../../../common/api/data/backups.ts';
import { mergedByCause } from '../../../common/api/health/by-cause.ts';
import { expirySummary, runTitle } from '../../../common/data/backups/text.ts';
import { backupSeries, type Series } from '../../state/backups.ts';
import { percent, shortDuration } from '../../state/format.ts';
import { href } from '../../state/route.ts';
import { stateStatus } from '../../state/status.ts';
import {
  Badge,
  Card,
  Empty,
  NameLink,
  Note,
  PageHeader,
  Pending,
  RowName,
  Time,
} from '../../ui/basics.tsx';
import { Meter } from '../../ui/charts.tsx';
import { useMayCreate, useSwarm } from '../../ui/context.ts';
import { List } from '../../ui/list.tsx';
import { usePolled } from '../../ui/requests.ts';
import { Findings } from '../findings.tsx';

export function Backups() {
  const { diagnosis, tables } = useSwarm();
  const { value: targets, error } = usePolled<BackupTargetObject[]>('/backup-targets');
  const series = backupSeries(targets ?? [], tables.protections.sorted());
  const findings = diagnosis?.findings.filter(({ kind }) => kind.startsWith('backup-')) ?? [];
  return (
    <>
      <PageHeader title="Backups" />
      <Findings findings={mergedByCause(findings)} />
      {targets ? <TargetList targets={targets} series={series} /> : <Pending error={error} />}
      {targets && (targets[0] || series[0]) && (
        <>
          <SeriesList series={series} target={targets[0]?.Name} />
          <Runs />
        </>
      )}
    </>
  );
}

function TargetList(props: { targets: readonly BackupTargetObject[]; series: readonly Series[] }) {
  const volumesOf = ({ Name }: BackupTargetObject) =>
    props.series.filter(
      ({ volume, target }) => volume && target.toLowerCase() === Name.toLowerCase(),
    ).length;
  return (
    <List
      noun="targets"
      title="Targets"
      rows={props.targets}
      keyOf={({ ID }) => ID}
      textOf={({ Name, Address }) => `${Name} ${Address}`}
      columns={[
        { title: 'Target', cell: ({ Name }) => <a href={href('backups', Name)}>{Name}</a> },
        { title: 'Address', cell: ({ Address }) => <code class="wrap">{Address}</code> },
        { title: 'Volumes', cell: volumesOf },
      ]}
      empty={
        <Empty title="Nothing is backed up" command="swarmctl backup target add NAME ADDRESS">
          Add a target, such as an S3 bucket or an SFTP server. Then give each volume an x-backup
          policy in its Compose file.
        </Empty>
      }
    />
  );
}

function SeriesList({ series, target }: { series: readonly Series[]; target: string | undefined }) {
  return (
    <List
      noun="schedules"
      title="Schedules"
      rows={series}
      keyOf={({ volume, target }) => `${volume} ${target}`}
      textOf={({ volume, target, status }) => `${volume} ${target} ${status.label}`}
      columns={[
        {
          title: 'Data',
          cell: ({ volume, target, error }) => (
            <>
              <NameLink href={href('backups', target, volume)} text={volume || 'Cluster state'} />
              {/* The remedy follows the first line, and is in the finding. */}
              <Note text={error?.split('\n')[0]} />
            </>
          ),
        },
        { title: 'Status', cell: ({ status }) => <Badge {...status} /> },
        { title: 'Last backup', cell: ({ lastAt }) => (lastAt ? <Time at={lastAt} /> : 'never') },
        { title: 'Next', cell: ({ nextAt }) => (nextAt ? <Time at={nextAt} /> : 'on request') },
        { title: 'Schedule', cell: ({ schedule }) => schedule && <code>{schedule}</code> },
        { title: 'Keep', cell: ({ keep }) => keep.replaceAll(',', ', ') || 'all' },
        { title: 'Target', cell: ({ target }) => target },
      ]}
      empty={
        <Empty
          title="No volume is backed up"
          command={`swarmctl volume update --backup ${target} --backup-schedule @daily VOLUME`}
        >
          In a Compose file, give the volume an x-backup policy. For any other volume:
        </Empty>
      }
    />
  );
}

function Runs() {
  const mayRead = useMayCreate();
  const { value, error } = usePolled<BackupRunObject[]>(mayRead ? '/backup-runs' : undefined);
  if (mayRead) return value ? <RunList runs={value} /> : <Pending error={error} />;
  return (
    <Card title="Recent runs">
      <p class="padded muted">Runs and stored backups require the role deployer.</p>
    </Card>
  );
}

function RunList({ runs }: { runs: readonly BackupRunObject[] }) {
  return (
    <List
      noun="runs"
      title="Recent runs"
      rows={runs}
      keyOf={({ ID }) => ID}
      textOf={(run) => [runTitle(run), run.ID, run.Phase, run.Target, run.Error].join(' ')}
      columns={[
        {
          title: 'Run',
          cell: (run) => (
            <>
              <RowName text={runTitle(run)} />
              <Note
                text={[run.Error?.split('\n')[0], ...run.Warnings, expirySummary(run)]
                  .filter(Boolean)
                  .join('\n')}
              />
            </>
          ),
        },
        { title: 'State', cell: ({ Phase }) => <Badge {...stateStatus(Phase)} /> },
        { title: 'Started', cell: ({ CreatedAt }) => <Time at={CreatedAt} /> },
        { title: 'Duration', cell: progressOf },
        {
          title: 'Trigger',
          isWideOnly: true,
          cell: ({ Scheduled }) => (Scheduled ? 'schedule' : 'manual'),
        },
        { title: 'Target', cell: ({ Target }) => Target },
      ]}
      empty={
        <Empty title="No runs yet" command="swarmctl backup run VOLUME">
          To back up a volume now:
        </Empty>
      }
    />
  );
}

function progressOf(run: BackupRunObject) {
  const { CreatedAt, FinishedAt, Bytes, TotalBytes } = run;
  if (hasRunEnded(run))
    return FinishedAt && shortDuration(Date.parse(FinishedAt) - Date.parse(CreatedAt));
  const fraction = Bytes / TotalBytes;
  return TotalBytes > 0 && <Meter fraction={fraction} tone="busy" label={percent(fraction)} />;
}
