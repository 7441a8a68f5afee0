import { APP_DIRECTORY, HEALTHCHECK, type Project } from './project.ts';

const restart = 'unless-stopped';

/** The usual shape of a published file: a database, a migration, an application and a proxy. */
const SITE: Project = {
  name: 'site',
  services: {
    db: {
      image: 'probe-app',
      restart,
      healthcheck: HEALTHCHECK,
      environment: { PROBE_WARMUP: '6' },
      volumes: [`data:${APP_DIRECTORY}`],
      networks: { isolated: { aliases: ['postgres'] } },
      shm_size: '128m',
    },
    migrate: {
      environment: { PROBE_JOB: '1' },
      depends_on: { db: { condition: 'service_healthy' } },
      networks: { isolated: {} },
    },
    app: {
      restart,
      container_name: 'site_server',
      healthcheck: HEALTHCHECK,
      environment: { PROBE_AWAITS: 'app', LISTEN: 'app:8000', TRUSTED_PROXIES: 'proxy' },
      depends_on: {
        db: { condition: 'service_healthy' },
        migrate: { condition: 'service_completed_successfully' },
      },
      networks: { front: {}, isolated: {} },
    },
    proxy: {
      restart: 'always',
      hostname: 'edge',
      environment: { REAL_IP_FROM: '172.16.0.0/12' },
      ports: ['8080:8000'],
      stop_signal: 'SIGQUIT',
      networks: { front: {} },
      extra_hosts: [
        'host.docker.internal:host-gateway',
        'b.test:192.0.2.2',
        'a.test:192.0.2.1',
        'a.test:2001:db8::1',
      ],
    },
  },
};

/** It also passes once the probe has given up, so that the deploy ends. */
const calling = (peer: string) => ({
  ...HEALTHCHECK,
  timeout: '3s',
  test: `test -e /dev/shm/healthy || wget -qO- http://${peer}:8000/`,
});

/** Services that need each other before they are healthy. */
const PEERS: Project = {
  name: 'peers',
  services: {
    left: { restart, healthcheck: calling('right'), environment: { PROBE_AWAITS: 'right' } },
    right: { restart, healthcheck: calling('left'), environment: { PROBE_AWAITS: 'left' } },
    slow: { restart, healthcheck: HEALTHCHECK, environment: { PROBE_AWAITS: 'eager' } },
    eager: { restart, depends_on: { slow: { condition: 'service_started' } } },
    pool: { restart, scale: 2 },
  },
};

const MOUNTS: Project = {
  name: 'mounts',
  services: {
    user: {
      image: 'probe-app',
      restart,
      volumes: ['./conf:/etc/app:ro', './uploads:/uploads', './missing:/missing', 'empty:/empty'],
      tmpfs: ['/scratch', '/home'],
      secrets: [
        { source: 'public', target: '/run/secrets/public' },
        { source: 'private', target: '/run/secrets/private' },
      ],
      configs: [{ source: 'script', target: '/script.sh' }],
    },
    root: {
      restart,
      volumes: [
        '/anonymous',
        './conf:/etc/app:ro',
        './single.conf:/etc/single.conf',
        '/srv/created:/host',
      ],
      tmpfs: ['/scratch:size=8m,mode=770,uid=1000,exec', APP_DIRECTORY],
      secrets: [
        { source: 'public', target: '/etc/token', uid: '70', mode: 0o400 },
        // Compose 2.40 on Docker 26.1 fails to write this and `inline` for the user `app`.
        { source: 'variable', target: '/run/secrets/variable', uid: '1000', mode: 0o400 },
      ],
      configs: [{ source: 'inline', target: '/etc/inline.conf' }],
    },
  },
};

const PROCESSES: Project = {
  name: 'processes',
  services: {
    plain: {
      hostname: 'plain.example.test',
      command: [],
      environment: {
        EMPTY: '',
        FROM_IMAGE: null,
        LINES: 'one\ntwo',
        MAIL: 'Open {{ .ConfirmationURL }}',
        CONSTANT: '{{ "text" }}',
        SLOT: '{{.Task.Slot}}',
      },
    },
    once: {
      restart: 'no',
      entrypoint: '',
      command: '/probe.sh "two words" $$HOME',
      network_mode: 'none',
      environment: { PROBE_LINGER: '8' },
      stop_grace_period: '1s',
    },
    limited: {
      restart: 'on-failure',
      entrypoint: ['/probe.sh', 'own'],
      init: true,
      user: '2000',
      hostname: 'mail',
      domainname: 'example.test',
      mem_limit: '64m',
      mem_reservation: '16m',
      ulimits: { nofile: { soft: 2048, hard: 4096 } },
    },
  },
};

export const WRITTEN: readonly Project[] = [SITE, PEERS, MOUNTS, PROCESSES];
