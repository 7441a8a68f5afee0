import { type BackupRunObject, hasRunEnded } from '../../../common/api/data/backups.ts';
import { runTitle } from '../../../common/data/backups/text.ts';
import { percent, shortDuration } from '../../state/format.ts';
import { stateStatus } from '../../state/status.ts';
import { Badge, Empty, Note, Time, Wrapped } from '../../ui/basics.tsx';
import { Meter } from '../../ui/charts.tsx';
import { List } from '../../ui/list.tsx';

export function RunList({ runs }: { runs: readonly BackupRunObject[] }) {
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
              <span class="name">
                <Wrapped text={runTitle(run)} />
              </span>
              <Note
                text={[run.Error?.split('\n')[0], ...run.Warnings].filter(Boolean).join('\n')}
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
