import { accountFiles, type DebianRecipe } from './recipe.ts';

const BIN = 'usr/lib/postgresql/15/bin';

/**
 * The lab's stand-in for the entrypoint of the public `postgres` image. It honours PGDATA, POSTGRES_USER,
 * POSTGRES_DB, POSTGRES_PASSWORD and POSTGRES_PASSWORD_FILE, and runs any other command as it is.
 */
const ENTRYPOINT = `#!/bin/sh
set -e
[ "$1" = postgres ] || exec "$@"
[ -z "$POSTGRES_PASSWORD_FILE" ] || POSTGRES_PASSWORD=$(cat "$POSTGRES_PASSWORD_FILE")
user=\${POSTGRES_USER:-postgres}
database=\${POSTGRES_DB:-$user}
as_postgres() { su postgres -c 'PATH=$0; exec "$@"' -- "$PATH" "$@"; }

mkdir -p "$PGDATA" /var/run/postgresql
chown postgres:postgres "$PGDATA" /var/run/postgresql
chmod 700 "$PGDATA"
if [ ! -s "$PGDATA/PG_VERSION" ]; then
  [ -n "$POSTGRES_PASSWORD" ] || { echo 'POSTGRES_PASSWORD is not set' >&2; exit 1; }
  printf '%s\\n' "$POSTGRES_PASSWORD" >/tmp/password
  as_postgres initdb --username="$user" --pwfile=/tmp/password --encoding=UTF8 --auth=trust --no-sync
  rm /tmp/password
  echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
  echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"
  [ "$database" = postgres ] ||
    echo "CREATE DATABASE \\"$database\\"" | as_postgres postgres --single postgres >/dev/null
fi
exec su postgres -c 'PATH=$0; exec "$@"' -- "$PATH" "$@"
`;

export const POSTGRES: DebianRecipe = {
  packages: [
    'postgresql-15',
    'postgresql-client-15',
    'libpq5',
    'libicu72',
    'libxml2',
    'libldap-2.5-0',
    'libsasl2-2',
    'tzdata',
  ],
  programs: ['postgres', 'initdb', 'psql', 'pg_isready'].map((name) => `${BIN}/${name}`),
  files: {
    'bin/docker-entrypoint.sh': ENTRYPOINT,
    ...accountFiles('postgres', 999, '/var/lib/postgresql'),
  },
  entrypoint: ['docker-entrypoint.sh'],
  cmd: ['postgres'],
  stopSignal: 'SIGINT',
  path: `/${BIN}`,
  env: ['PGDATA=/var/lib/postgresql/data'],
  exposedPorts: ['5432/tcp'],
};
