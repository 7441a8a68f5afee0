import { accountFiles, type DebianRecipe } from './recipe.ts';

const HOME = '/var/lib/rabbitmq';
const ERLANG = [
  ...['base', 'asn1', 'crypto', 'eldap', 'inets', 'mnesia', 'os-mon', 'parsetools', 'public-key'],
  ...['runtime-tools', 'ssl', 'syntax-tools', 'tools', 'xmerl'],
];

const ENTRYPOINT = `#!/bin/sh
set -e
[ "$1" = rabbitmq-server ] || exec "$@"
# An early health check would create the cookie as root, and the server could not read it.
cookie=${HOME}/.erlang.cookie
[ -s $cookie ] || (umask 077 && xxd -p -l 16 /dev/urandom >$cookie)
[ "$(id -u)" = 0 ] || exec "$@"
chown -R rabbitmq:rabbitmq ${HOME}
exec su rabbitmq -c 'PATH=$0; exec "$@"' -- "$PATH" "$@"
`;

/**
 * Stands in for `rabbitmq:management`, and adds the clients of amqp-tools. The server reads
 * RABBITMQ_DEFAULT_USER and RABBITMQ_DEFAULT_PASS, and stores its data under rabbit@HOSTNAME.
 */
export const RABBITMQ: DebianRecipe = {
  packages: [
    ...['rabbitmq-server', 'amqp-tools', 'librabbitmq4', 'libpopt0'],
    ...ERLANG.map((name) => `erlang-${name}`),
  ],
  // amqp-consume also brings the libcrypto that Erlang loads.
  programs: ['usr/bin/beam.smp', 'usr/bin/epmd', 'usr/bin/amqp-consume'],
  // Debian's wrappers in /usr/sbin redirect the log to files.
  build: `rm -r etc lib usr/sbin
    ln -sr usr/lib/erlang/erts-*/bin/beam.smp usr/bin
    install -d -o 999 -g 999 -m 1777 .${HOME} var/log/rabbitmq`,
  files: {
    ...accountFiles('rabbitmq', 999, HOME),
    'bin/docker-entrypoint.sh': ENTRYPOINT,
    'etc/rabbitmq/enabled_plugins': '[rabbitmq_management].\n',
    'etc/rabbitmq/conf.d/10-defaults.conf': 'loopback_users = none\nlog.console = true\n',
  },
  entrypoint: ['docker-entrypoint.sh'],
  cmd: ['rabbitmq-server'],
  path: '/usr/lib/rabbitmq/bin',
  // Erlang's schedulers must not busy-wait, since a lab's hosts share their CPUs.
  env: [`HOME=${HOME}`, 'ERL_FLAGS=+fnu +sbwt none +sbwtdcpu none +sbwtdio none'],
  exposedPorts: ['4369/tcp', '5671/tcp', '5672/tcp', '15672/tcp', '25672/tcp'],
  volumes: [HOME],
};
