import { useState } from 'preact/hooks';
import {
  CLUSTER_VOLUMES_PATH,
  type ClusterVolumes,
  type VolumeCopyObject,
} from '../../../common/api/data/cluster-volumes.ts';
import { hasMoveEnded, type VolumeMoveObject } from '../../../common/api/data/volume-move.ts';
import type { VolumeProtectionObject } from '../../../common/api/data/volume-policies.ts';
import { formatDuration } from '../../../common/formats/duration.ts';
import { spacedBinarySize } from '../../../common/formats/units.ts';
import { percent } from '../../state/format.ts';
import type { Route } from '../../state/route.ts';
import { stateStatus } from '../../state/status.ts';
import type { Swarm } from '../../state/swarm.ts';
import {
  Badge,
  Banner,
  Empty,
  ErrorMessage,
  Lines,
  PageHeader,
  RowName,
  Time,
  Wrapped,
} from '../../ui/basics.tsx';
import { Meter } from '../../ui/charts.tsx';
import { useSwarm } from '../../ui/context.ts';
import { NodeLink } from '../../ui/links.tsx';
import { List } from '../../ui/list.tsx';
import { useResource } from '../../ui/requests.ts';

export function Volumes({ id }: Route) {
  const swarm = useSwarm();
  const { claims, moves, protections } = swarm.tables;
  // Sizes are measured on request, since each node walks all its files.
  const [measurements, setMeasurements] = useState(0);
  const { value, error, isPending } = useResource<ClusterVolumes>(
    `${CLUSTER_VOLUMES_PATH}?size=${measurements > 0}`,
    measurements || claims.version,
  );
  return (
    <>
      <PageHeader title="Volumes">
        {isPending && (
          <span class="muted" aria-busy="true">
            Asking the nodes…
          </span>
        )}
        <button type="button" onClick={() => setMeasurements(measurements + 1)}>
          Measure sizes
        </button>
      </PageHeader>
      <ErrorMessage error={error} />
      {value?.Warnings.length ? <Banner tone="warn">{value.Warnings.join('\n')}</Banner> : null}
      <List
        noun="volumes"
        filter={id}
        rows={value?.Volumes ?? claimedVolumes(swarm)}
        keyOf={({ Node, Name }) => `${Node.ID}/${Name}`}
        textOf={({ Name, Node, State, Owners, Users = [] }) =>
          [Name, Node.Name, State, ...Owners, ...Users].join(' ')
        }
        columns={[
          { title: 'Volume', cell: ({ Name }) => <RowName text={Name} /> },
          { title: 'Node', cell: ({ Node }) => <NodeLink id={Node.ID} /> },
          { title: 'State', cell: stateOf },
          { title: 'Home', isWideOnly: true, cell: ({ Home }) => Home ?? '–' },
          { title: 'Generation', isWideOnly: true, cell: ({ Generation }) => Generation ?? '–' },
          {
            title: 'Data of',
            isWideOnly: true,
            cell: ({ Owners, Current }) =>
              Current ? (
                <Wrapped text={`${Current.Owner} now uses the copy on ${Current.Node}`} />
              ) : (
                <Lines items={Owners} />
              ),
          },
          { title: 'Users', isWideOnly: true, cell: ({ Users = [] }) => <Lines items={Users} /> },
          {
            title: 'Size',
            cell: ({ Size }) => (
              <span class="nowrap">{Size === undefined ? '–' : spacedBinarySize(Size)}</span>
            ),
          },
        ]}
        empty={
          <Empty
            title="No volumes"
            command="swarmctl service create --mount src=data,dst=/data IMAGE"
          >
            A task that mounts a local volume stays on the node that has its data.
          </Empty>
        }
      />
      {protections.size > 0 && <Protections rows={protections.sorted()} />}
      {moves.size > 0 && <Moves moves={moves.sorted().toReversed()} />}
    </>
  );
}

function stateOf({ State, KeptCopyOf, MayHaveUniqueWrites }: VolumeCopyObject) {
  return (
    <>
      <Badge {...stateStatus(State)} />
      {KeptCopyOf && <div class="muted">replaced copy of {KeptCopyOf}</div>}
      {MayHaveUniqueWrites && <div class="muted">may have unique writes</div>}
    </>
  );
}

/** What the managers know, shown until the nodes have responded. */
function claimedVolumes(swarm: Swarm): VolumeCopyObject[] {
  return swarm.tables.claims
    .sorted()
    .map(({ volume, nodeId, owners, state, generation, users }) => ({
      Name: volume,
      Node: { ID: nodeId, Name: swarm.nodeName(nodeId) },
      Owners: owners,
      State: state,
      Users: users,
      ...(generation && { Generation: generation }),
    }));
}

function Moves({ moves }: { moves: readonly VolumeMoveObject[] }) {
  return (
    <List
      noun="moves"
      title="Moves"
      rows={moves}
      keyOf={({ ID }) => ID}
      textOf={({ Volumes, From, To, Phase }) => [...Volumes, From.Name, To.Name, Phase].join(' ')}
      columns={[
        { title: 'Volumes', cell: (move) => <Lines items={move.Volumes} /> },
        { title: 'Nodes', cell: ({ From, To }) => `${From.Name} → ${To.Name}` },
        { title: 'Phase', cell: ({ Phase }) => <Badge {...stateStatus(Phase)} /> },
        { title: 'Progress', cell: progressOf },
        { title: 'Started', isWideOnly: true, cell: ({ CreatedAt }) => <Time at={CreatedAt} /> },
      ]}
      empty={null}
    />
  );
}

function progressOf(move: VolumeMoveObject) {
  if (hasMoveEnded(move) || !move.Progress?.TotalBytes)
    return <span class="wrap">{move.Error}</span>;
  const fraction = move.Progress.Bytes / move.Progress.TotalBytes;
  return <Meter fraction={fraction} tone="busy" label={percent(fraction)} />;
}

function Protections({ rows }: { rows: readonly VolumeProtectionObject[] }) {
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
        { title: 'Volume', cell: ({ Volume }) => <RowName text={Volume} /> },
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
      {Backup.FormerTarget && (
        <div class="muted">{`earlier backups are on ${Backup.FormerTarget}`}</div>
      )}
      {Backup.Error && <div class="wrap">{Backup.Error}</div>}
    </>
  );
}
