import type { VolumeProtectionObject } from '../../../common/api/data/volume-policies.ts';
import { formatDuration } from '../../../common/formats/duration.ts';
import { Badge, Time, Wrapped } from '../../ui/basics.tsx';
import { List } from '../../ui/list.tsx';

export function Protections({ rows }: { rows: readonly VolumeProtectionObject[] }) {
  return (
    <List
      noun="policies"
      title="Standby copies and backups"
      rows={rows}
      keyOf={({ Volume }) => Volume}
      textOf={({ Volume, Standby, Backup }) =>
        [Volume, Standby?.Copy?.Node, Backup?.Target].join(' ')
      }
      columns={[
        {
          title: 'Volume',
          cell: ({ Volume }) => (
            <span class="name">
              <Wrapped text={Volume} />
            </span>
          ),
        },
        { title: 'Standby copy', cell: standbyOf },
        { title: 'Last backup', cell: backupOf },
      ]}
      empty={null}
    />
  );
}

function standbyOf({ Standby }: VolumeProtectionObject) {
  if (!Standby) return '–';
  const { Copy, Every, Overdue } = Standby;
  const interval = Every ? `every ${formatDuration(Every / 1e6)}` : 'no longer updated';
  return (
    <>
      {Copy ? <Time at={Copy.TakenAt} /> : 'none yet'}{' '}
      {Overdue && <Badge tone="bad" label="overdue" />}
      <div class="muted">{Copy ? `on ${Copy.Node}, ${interval}` : interval}</div>
      {Standby.Error && <div class="wrap">{Standby.Error}</div>}
    </>
  );
}

function backupOf({ Backup }: VolumeProtectionObject) {
  if (!Backup) return '–';
  const { LastSuccessAt, Target, Schedule, Timezone } = Backup;
  return (
    <>
      {LastSuccessAt ? <Time at={LastSuccessAt} /> : 'none yet'}{' '}
      {Backup.Error && <Badge tone="bad" label="failing" />}
      <div class="muted">{`to ${Target}, ${Schedule ? `${Schedule} (${Timezone})` : 'on request'}`}</div>
      {Backup.Error && <div class="wrap">{Backup.Error}</div>}
    </>
  );
}
