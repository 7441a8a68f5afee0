// Users and their credentials. A token itself is never stored.

import type { UserCredential, UserObject } from '../../common/api/access/users.ts';
import { compareNames, plural } from '../state/format.ts';
import { href, type Route } from '../state/route.ts';
import type { Status } from '../state/status.ts';
import {
  Badge,
  Card,
  Empty,
  Facts,
  Lines,
  NameLink,
  NotFound,
  PageHeader,
  Pending,
  Time,
} from '../ui/basics.tsx';
import { StackLink } from '../ui/links.tsx';
import { List } from '../ui/list.tsx';
import { usePolled } from '../ui/requests.ts';

export function Users() {
  const { value, error } = usePolled<UserObject[]>('/users');
  return (
    <>
      <PageHeader title="Users" />
      {value ? <UserList users={value} /> : <Pending error={error} />}
    </>
  );
}

function UserList({ users }: { users: readonly UserObject[] }) {
  return (
    <List
      noun="users"
      rows={users.toSorted((a, b) => compareNames(a.Spec.Name, b.Spec.Name))}
      keyOf={({ ID }) => ID}
      textOf={(user) =>
        [
          user.Spec.Name,
          user.Spec.Role,
          grantsOf(user),
          statusOf(user).label,
          user.Spec.Stacks,
        ].join(' ')
      }
      columns={[
        {
          title: 'User',
          cell: ({ Spec }) => <NameLink href={href('users', Spec.Name)} text={Spec.Name} />,
        },
        { title: 'Status', cell: (user) => <Badge {...statusOf(user)} /> },
        { title: 'Role', cell: ({ Spec }) => Spec.Role },
        { title: 'Grants', cell: grantsOf },
        { title: 'Stacks', cell: stacksOf },
        { title: 'Expires', cell: ({ Spec }) => <Expiry at={Spec.ExpiresAt} /> },
        { title: 'Credentials', cell: credentialsOf },
      ]}
      empty={
        <Empty
          title="No users"
          command="swarmctl user create NAME --role viewer --grant logs -o NAME.tar"
        >
          A user has a role, and needs no SSH login. Root on a node needs no user.
        </Empty>
      }
    />
  );
}

export function UserPage({ section, id }: Route) {
  const { value, error } = usePolled<UserObject[]>('/users');
  if (!value) return <Pending error={error} />;
  const user = value.find(({ ID, Spec }) => ID === id || Spec.Name === id);
  if (!user) return <NotFound noun="user" section={section} />;
  const { Name, Role, ExpiresAt } = user.Spec;
  return (
    <>
      <PageHeader title={Name} section={section} status={statusOf(user)} />
      <Card title="Details">
        <Facts
          facts={{
            Role,
            Grants: grantsOf(user),
            Stacks: stacksOf(user),
            Expires: <Expiry at={ExpiresAt} />,
            Created: <Time at={user.CreatedAt} />,
          }}
        />
      </Card>
      <List
        noun="credentials"
        title="Credentials"
        rows={user.Credentials}
        keyOf={({ ID }) => ID}
        textOf={({ ID, Kind, Description }) => `${ID} ${Kind} ${Description}`}
        columns={[
          { title: 'ID', cell: ({ ID }) => <code>{ID}</code> },
          { title: 'Kind', cell: ({ Kind }) => Kind },
          {
            title: 'Description',
            cell: ({ Description }) => <span class="wrap">{Description}</span>,
          },
          { title: 'Created', cell: ({ CreatedAt }) => <Time at={CreatedAt} /> },
          { title: 'Expires', cell: (credential) => <Expiry at={credential.ExpiresAt} /> },
        ]}
        empty={
          <Empty title="No credentials" command={`swarmctl user token create ${Name}`}>
            This user cannot log in.
          </Empty>
        }
      />
    </>
  );
}

function Expiry({ at }: { at: string | undefined }) {
  if (!at) return 'never';
  return (
    <>
      {hasPassed(at) && 'expired '}
      <Time at={at} />
    </>
  );
}

function hasPassed(at: string | undefined): boolean {
  return at !== undefined && Date.parse(at) <= Date.now();
}

function validCredentials({ Credentials }: UserObject): UserCredential[] {
  return Credentials.filter(({ ExpiresAt }) => !hasPassed(ExpiresAt));
}

function statusOf(user: UserObject): Status {
  if (hasPassed(user.Spec.ExpiresAt)) return { tone: 'bad', label: 'expired' };
  return validCredentials(user).length > 0
    ? { tone: 'ok', label: 'active' }
    : { tone: 'idle', label: 'cannot log in' };
}

function grantsOf({ Spec }: UserObject): string {
  return Spec.Grants?.join(', ') ?? '';
}

function stacksOf({ Spec: { Stacks = [] } }: UserObject) {
  if (Stacks.length === 0) return 'all';
  return <Lines items={Stacks.map((name) => <StackLink key={name} name={name} />)} />;
}

function credentialsOf(user: UserObject): string {
  const valid = validCredentials(user);
  const counts = [
    ['certificate', valid.filter(({ Kind }) => Kind === 'certificate').length],
    ['token', valid.filter(({ Kind }) => Kind === 'token').length],
  ] as const;
  const expired = user.Credentials.length - valid.length;
  const parts = counts.flatMap(([kind, count]) => (count > 0 ? [plural(count, kind)] : []));
  return [...parts, ...(expired > 0 ? [`${expired} expired`] : [])].join(', ') || 'none';
}
