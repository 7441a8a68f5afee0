// The project `shop`, which has every kind of mount that a migration adapts.

import { image } from '../lab.ts';

const PASSWORD = 'canary-password';

/** What a checkout has: no data. */
export function checkoutFiles(isSwarm: boolean): Record<string, string> {
  // dnsrr and host ports, because Docker's VIPs need a kernel with IPVS.
  const deploy = {
    endpoint_mode: 'dnsrr',
    placement: { constraints: ['node.hostname==old-worker'] },
  };
  const common = isSwarm ? { deploy } : { restart: 'always' };
  const publish = (published: number, target: number) => [
    isSwarm ? { published, target, mode: 'host' } : `${published}:${target}`,
  ];
  const db = {
    ...common,
    image: image('postgres'),
    environment: { POSTGRES_USER: 'shop', POSTGRES_PASSWORD: PASSWORD },
    volumes: ['data:/var/lib/postgresql/data'],
    ports: publish(5432, 5432),
    stop_grace_period: '60s',
  };
  const app = {
    ...common,
    ...(isSwarm ? { image: image('app') } : { build: './app' }),
    volumes: ['./library:/library', './private:/library/private', './settings.ini:/settings.ini'],
  };
  const web = {
    ...common,
    image: image('nginx'),
    volumes: [
      './library/public:/www:ro',
      './web.conf:/etc/web.conf:ro',
      './conf.d:/etc/conf.d:ro',
      '/var/run/docker.sock:/var/run/docker.sock:ro',
    ],
    ports: publish(8080, 80),
  };
  const project = { services: { db, app, web }, volumes: { data: {} } };
  return {
    'compose.yaml': JSON.stringify(isSwarm ? { version: '3.9', ...project } : project),
    'app/Dockerfile': `FROM ${image('nginx')}\nVOLUME /cache\n`,
    'web.conf': 'main\n',
    'conf.d/site.conf': 'site\n',
  };
}

/** Runs in the project's directory on the server. `large` is over the size limit of a config. */
export const CREATE_DATA = `mkdir -p library/public library/empty private
echo key >private/key; chown -R 70:70 private; chmod 700 private
echo first >settings.ini; chown 33:44 settings.ini; chmod 640 settings.ini
cd library
head -c 3000000 /dev/urandom >large
echo kept >'odd näme'; ln 'odd näme' hard; ln -s /nowhere soft; mkfifo pipe
chown -h 12:34 . hard soft; chmod 2751 . hard`;

/** Runs in `app`. It also deletes files, which a copy on top of an older one would bring back. */
export const WRITE_FILES = `for directory in /library /library/private /cache; do
  rm -f $directory/only-*; echo $0 >$directory/only-$0; echo $0 >>$directory/log
done
chgrp $0 /cache /settings.ini; chmod 7$(($0 % 8))0 /cache /settings.ini
echo $0 >>/settings.ini; echo $0 >/library/public/index.html`;

export const LIST_FILES = `set -- /library /cache /settings.ini
{
  find "$@" -exec stat -c '%N %u:%g %a %F' {} +
  find "$@" -type f -exec stat -c '%n %h links, modified %Y' {} + -exec md5sum {} +
} | sort`;

export const READ_CONFIG = 'test -S /var/run/docker.sock; cat /etc/web.conf /etc/conf.d/site.conf';

/** Inserts rows at each of its arguments, and prints those that were acknowledged. */
export const CLIENT = `for host; do
  while sleep 0.4; do
    read id </proc/sys/kernel/random/uuid
    psql "host=$host user=shop password=${PASSWORD} connect_timeout=5 keepalives_idle=2 tcp_user_timeout=5000" \\
      -qc "INSERT INTO events VALUES ('$id')" 2>/dev/null && echo $id
  done &
done
wait`;
