// Secrets and configs: their names, and the services that use them. No request returns their data.

import type { ObjectOwner } from '../../common/api/access/owners.ts';
import { versionOf } from '../../common/workloads/file-versions.ts';
import { compareNames } from '../state/format.ts';
import type { Route } from '../state/route.ts';
import { Empty, Lines, Note, PageHeader, Pending, RowName, Time } from '../ui/basics.tsx';
import { useSwarm } from '../ui/context.ts';
import { ServiceLink, StackLink } from '../ui/links.tsx';
import { List } from '../ui/list.tsx';
import { usePolled } from '../ui/requests.ts';

/** An entry of `GET /secrets?usage=1` or `GET /configs?usage=1`. */
interface StoredFile {
  readonly ID: string;
  readonly CreatedAt: string;
  readonly Owner: ObjectOwner;
  readonly Spec: { readonly Name: string; readonly Labels?: Readonly<Record<string, string>> };
  readonly ServiceIDs: readonly string[];
}

const KINDS = {
  secrets: {
    title: 'Secrets',
    purpose: 'A secret gives a password or a key to tasks, as a file in /run/secrets.',
    command: 'swarmctl secret create NAME FILE',
  },
  configs: {
    title: 'Configs',
    purpose: 'A config gives a configuration file to tasks, without a new image.',
    command: 'swarmctl config create NAME FILE',
  },
} as const;

export function Secrets({ id }: Route) {
  return (
    <>
      <PageHeader title="Secrets and configs" />
      <FileList kind="secrets" filter={id} />
      <FileList kind="configs" filter={id} />
    </>
  );
}

function FileList({ kind, filter }: { kind: keyof typeof KINDS; filter: string }) {
  const { services } = useSwarm().tables;
  const { value, error } = usePolled<StoredFile[]>(`/${kind}?usage=1`);
  if (!value) return <Pending error={error} />;
  const { title, purpose, command } = KINDS[kind];
  const rows = value
    .map((file) => ({
      ...file,
      ...versionOf({ name: file.Spec.Name, labels: file.Spec.Labels ?? {} }),
    }))
    .sort((a, b) => compareNames(a.base, b.base) || b.version - a.version);
  const namesOf = (ids: readonly string[]) => ids.map((id) => services.get(id)?.name);
  return (
    <List
      noun={kind}
      title={title}
      filter={filter}
      rows={rows}
      keyOf={({ ID }) => ID}
      textOf={({ Spec, Owner, ServiceIDs }) =>
        [Spec.Name, Owner.Stack, ...namesOf(ServiceIDs)].join(' ')
      }
      columns={[
        { title: 'Name', cell: ({ Spec }) => <RowName text={Spec.Name} /> },
        { title: 'Version', cell: ({ version }) => version },
        {
          title: 'Used by',
          cell: ({ ServiceIDs }) =>
            ServiceIDs.length === 0 ? (
              <span class="muted">no service</span>
            ) : (
              <Lines items={ServiceIDs.map((id) => <ServiceLink key={id} id={id} />)} />
            ),
        },
        {
          title: 'Owner',
          cell: ({ Owner: { Stack, SharedWith } }) => (
            <>
              {Stack ? <StackLink name={Stack} /> : 'admins'}
              <Note
                text={
                  SharedWith && `shared with ${SharedWith.join(', ').replace('*', 'all stacks')}`
                }
              />
            </>
          ),
        },
        { title: 'Created', cell: ({ CreatedAt }) => <Time at={CreatedAt} /> },
      ]}
      empty={
        <Empty title={`No ${kind}`} command={command}>
          {purpose}
        </Empty>
      }
    />
  );
}
