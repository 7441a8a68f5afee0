import { accountFiles, type DebianRecipe } from './recipe.ts';

const DATA = '/var/lib/mysql';
const TOOLS = ['mariadb', 'mariadb-admin', 'mariadb-dump', 'my_print_defaults'];
const SCRIPTS_AND_LINKS = ['mariadb-install-db', 'mysql', 'mysqladmin', 'mysqldump'];

const CONFIG = `[client-server]
socket = /run/mysqld/mysqld.sock
[mariadbd]
user = mysql
datadir = ${DATA}
skip-name-resolve
character-set-server = utf8mb4
innodb-log-file-size = 8M
!includedir /etc/mysql/conf.d
`;

const ENTRYPOINT = `#!/bin/sh
set -e
case $1 in
  -*) set -- mariadbd "$@" ;;
  mariadbd | mysqld) ;;
  *) exec "$@" ;;
esac
setting() {
  for name in MARIADB_$1 MYSQL_$1; do
    eval "value=\\$$name file=\\$\${name}_FILE"
    [ -z "$file" ] || value=$(cat "$file")
    [ -z "$value" ] || break
  done
  printf %s "$value"
}

[ "$(id -u)" != 0 ] || chown -R mysql:mysql ${DATA}
if [ ! -d ${DATA}/mysql ]; then
  root=$(setting ROOT_PASSWORD) database=$(setting DATABASE) user=$(setting USER)
  [ -z "$(setting RANDOM_ROOT_PASSWORD)" ] || root=$(xxd -p -l 16 /dev/urandom)
  [ -n "$root" ] || { echo 'MARIADB_ROOT_PASSWORD is not set' >&2; exit 1; }
  mariadb-install-db --rpm --skip-test-db --skip-name-resolve
  {
    echo "FLUSH PRIVILEGES;"
    echo "GRANT ALL ON *.* TO root@localhost IDENTIFIED BY '$root' WITH GRANT OPTION;"
    echo "GRANT ALL ON *.* TO root IDENTIFIED BY '$root' WITH GRANT OPTION;"
    echo "SET sql_mode = ANSI_QUOTES;"
    [ -z "$database" ] || echo "CREATE DATABASE \\"$database\\";"
    [ -z "$user" ] || echo "CREATE USER '$user' IDENTIFIED BY '$(setting PASSWORD)';"
    [ -z "$user" ] || [ -z "$database" ] || echo "GRANT ALL ON \\"$database\\".* TO '$user';"
  } | mariadbd --bootstrap
fi
exec "$@"
`;

/**
 * Stands in for `mariadb`. It honours ROOT_PASSWORD, RANDOM_ROOT_PASSWORD, DATABASE, USER and PASSWORD,
 * each with the prefix MARIADB_ or MYSQL_, and also with the suffix _FILE.
 */
export const MARIADB: DebianRecipe = {
  packages: [
    ...['mariadb-server', 'mariadb-server-core', 'mariadb-client', 'mariadb-client-core'],
    ...['libaio1', 'libnuma1', 'liburing2', 'libedit2', 'libbsd0', 'libncurses6'],
  ],
  programs: ['usr/sbin/mariadbd', ...TOOLS.map((name) => `usr/bin/${name}`)],
  // The other tools take over 100 MiB.
  build: `mkdir kept
    mv usr/bin/{${[...TOOLS, ...SCRIPTS_AND_LINKS]}} kept
    rm -r etc usr/bin usr/lib/mysql/plugin/*
    mv kept usr/bin
    mkdir -p etc/mysql/conf.d
    install -d -o 999 -g 999 .${DATA}
    install -d -m 1777 run/mysqld`,
  files: {
    ...accountFiles('mysql', 999, DATA),
    'bin/docker-entrypoint.sh': ENTRYPOINT,
    'bin/healthcheck.sh': '#!/bin/sh\nexec mariadb-admin ping --silent --host 127.0.0.1\n',
    'etc/mysql/my.cnf': CONFIG,
  },
  entrypoint: ['docker-entrypoint.sh'],
  cmd: ['mariadbd'],
  exposedPorts: ['3306/tcp'],
  volumes: [DATA],
};
