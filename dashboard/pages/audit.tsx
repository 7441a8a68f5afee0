import { useState } from 'preact/hooks';
import { AUDIT_OUTCOMES, type AuditPage, type AuditRecord } from '../../common/api/access/audit.ts';
import { stateStatus } from '../state/status.ts';
import { Badge, Banner, Empty, ErrorMessage, PageHeader, Time } from '../ui/basics.tsx';
import { List } from '../ui/list.tsx';
import { useResource } from '../ui/requests.ts';

const RECORDS_PER_REQUEST = 500;

export function Audit() {
  const [outcome, setOutcome] = useState('');
  const [until, setUntil] = useState('');
  const [refreshes, setRefreshes] = useState(0);
  const query = new URLSearchParams({ limit: `${RECORDS_PER_REQUEST}` });
  if (outcome) query.set('filters', JSON.stringify({ outcome: [outcome] }));
  if (until) query.set('until', until);
  const { value, error } = useResource<AuditPage>(`/audit?${query}`, refreshes);
  const showNewest = () => {
    setUntil('');
    setRefreshes(refreshes + 1);
  };
  return (
    <>
      <PageHeader title="Audit">
        <select aria-label="Outcome" onChange={(event) => setOutcome(event.currentTarget.value)}>
          <option value="">All outcomes</option>
          {AUDIT_OUTCOMES.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
        {value?.Truncated && (
          <button type="button" onClick={() => setUntil(value.Records[0]?.Time ?? '')}>
            Older records
          </button>
        )}
        <button type="button" onClick={showNewest}>
          {until ? 'Newest records' : 'Refresh'}
        </button>
      </PageHeader>
      <ErrorMessage error={error} />
      {value?.Warnings.map(({ Node, Message }) => (
        <Banner key={Node} tone="warn">
          {Node}: {Message}
        </Banner>
      ))}
      {value ? (
        <Records records={value.Records.toReversed()} />
      ) : (
        !error && <p aria-busy="true">Loading…</p>
      )}
    </>
  );
}

function Records({ records }: { records: readonly AuditRecord[] }) {
  return (
    <List
      noun="records"
      rows={records}
      keyOf={({ ID, Node, Sequence }) => ID ?? `${Node} ${Sequence}`}
      textOf={(record) => Object.values(record).join(' ')}
      columns={[
        { title: 'Time', cell: (record) => <Time at={record.Time} /> },
        { title: 'User', cell: ({ User }) => User || <span class="muted">unknown</span> },
        { title: 'Action', cell: ({ Action }) => <code>{Action}</code> },
        { title: 'Outcome', cell: ({ Outcome }) => <Badge {...stateStatus(Outcome)} /> },
        { title: 'Object', cell: (record) => <span class="wrap">{record.Object}</span> },
        {
          title: 'Detail',
          isWideOnly: true,
          cell: (record) => (
            <span class="wrap">{[record.Detail, record.Error].filter(Boolean).join(' · ')}</span>
          ),
        },
        {
          title: 'Via',
          isWideOnly: true,
          cell: ({ Via, Node, From }) => (
            <span class="muted" title={From}>
              {Via} on {Node}
            </span>
          ),
        },
      ]}
      empty={<Empty title="No records">Every change, exec and refusal is recorded here.</Empty>}
    />
  );
}
