// The backups in one target, or those of one volume. Each listing runs restic, so it refreshes only on request.

import { useState } from 'preact/hooks';
import type { BackupObject } from '../../../common/api/data/backups.ts';
import { noteOf, shortBackupId } from '../../../common/data/backups/text.ts';
import { spacedBinarySize } from '../../../common/formats/units.ts';
import type { Route } from '../../state/route.ts';
import { Empty, NotAllowed, Note, PageHeader, Pending, RowName, Time } from '../../ui/basics.tsx';
import { useMayCreate } from '../../ui/context.ts';
import { StackLink } from '../../ui/links.tsx';
import { List } from '../../ui/list.tsx';
import { useResource } from '../../ui/requests.ts';

export function BackupTargetPage({ section, id: target, tab: volume }: Route) {
  const mayRead = useMayCreate();
  const [refreshes, setRefreshes] = useState(0);
  const path = `/backups?${new URLSearchParams({ target, volume })}`;
  const { value, error, isPending } = useResource<BackupObject[]>(
    mayRead ? path : undefined,
    refreshes,
  );
  const title = volume ? `${volume} on ${target}` : target;
  if (!mayRead) return <NotAllowed title={title} section={section} requires="deployer" />;
  return (
    <>
      <PageHeader title={title} section={section}>
        <button type="button" onClick={() => setRefreshes(refreshes + 1)}>
          Refresh
        </button>
      </PageHeader>
      {value && !isPending ? (
        <List
          noun="backups"
          rows={value}
          keyOf={({ ID }) => ID}
          textOf={(backup) =>
            [backup.Volume || 'Cluster state', backup.ID, backup.Stack, noteOf(backup)].join(' ')
          }
          columns={[
            {
              title: 'Data',
              cell: (backup) => (
                <>
                  <RowName text={backup.Volume || 'Cluster state'} />
                  <Note text={noteOf(backup)} />
                </>
              ),
            },
            { title: 'ID', cell: ({ ID }) => <code>{shortBackupId(ID)}</code> },
            { title: 'Taken', cell: ({ CreatedAt }) => <Time at={CreatedAt} /> },
            {
              title: 'Size',
              cell: ({ Size }) => <span class="nowrap">{spacedBinarySize(Size)}</span>,
            },
            { title: 'Stack', isWideOnly: true, cell: ({ Stack }) => <StackLink name={Stack} /> },
          ]}
          empty={
            <Empty
              title={`No backups yet on ${target}`}
              command={`swarmctl backup run ${volume || 'VOLUME'}`}
            >
              To make one now:
            </Empty>
          }
        />
      ) : (
        <Pending error={error} label="Reading the target…" />
      )}
    </>
  );
}
