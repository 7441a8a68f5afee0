import { randomInt } from '../../../common/base/random.ts';
import { seededRandom } from '../../support/seeded-random.ts';
import { APP_DIRECTORY, HEALTHCHECK, type Project, type Service } from './project.ts';

const KEYS = ['store', 'api', 'web'];
/** The chance that a service has a given setting. */
const SHARE = 0.3;

/** The keys of published Compose files, each with the forms that it takes there. */
function choices(name: string, key: string, port: number): Record<string, readonly unknown[]> {
  return {
    image: ['probe-app'],
    container_name: [`${name}_${key}_main`, `${key}.${name}`],
    hostname: [key, `${key}-host`, `${key}.example.test`],
    command: ['serve --name "a b"', ['', '{{.Name}}']],
    entrypoint: ['/probe.sh first', ['sh', '/probe.sh']],
    env_file: ['.env'],
    user: ['app', 'root', '1000:1000', '999', '999:44'],
    group_add: [['media'], ['2001', '2002']],
    working_dir: ['/home', '/not/in/image'],
    init: [true],
    tty: [true],
    stdin_open: [true],
    read_only: [true],
    healthcheck: [HEALTHCHECK, HEALTHCHECK, { disable: true }],
    stop_signal: ['SIGINT', 'SIGWINCH', 'USR1'],
    stop_grace_period: ['1m'],
    cap_add: [['NET_ADMIN'], ['SYS_NICE', 'CHOWN']],
    cap_drop: [['ALL'], ['MKNOD', 'NET_RAW']],
    security_opt: [['no-new-privileges:true'], ['seccomp:unconfined']],
    sysctls: [{ 'net.core.somaxconn': 1024 }, ['net.ipv4.tcp_keepalive_time=600']],
    ulimits: [{ nofile: 4096 }, { nproc: 4096, core: { soft: 0, hard: 0 } }],
    shm_size: ['256mb'],
    oom_score_adj: [500],
    deploy: [{ resources: { limits: { cpus: '0.5', memory: '128M', pids: 200 } } }],
    cpu_shares: [512],
    logging: [{ driver: 'json-file', options: { 'max-size': '1m' } }],
    ports: [[`${port}:8000`], [`127.0.0.1:${port}:8000`], ['8000']],
    expose: [['8000']],
    networks: [
      { default: { aliases: [`${key}-alias`] } },
      { default: {}, back: {} },
      { default: {}, isolated: {} },
    ],
    dns: ['127.0.0.1'],
    dns_search: ['example.test'],
    dns_opt: [['timeout:1']],
    extra_hosts: [['host.docker.internal:host-gateway'], { 'files.test': '192.0.2.7' }],
    volumes: [
      [`${key}:${APP_DIRECTORY}`],
      [`${key}:${APP_DIRECTORY}:nocopy`],
      [`./data/${key}:/data:z`, './single.conf:/etc/single.conf:ro'],
      ['shared:/shared', '/anonymous'],
      ['./conf:/etc/app:ro', `/srv/${name}-${key}:/host`],
    ],
    tmpfs: [['/scratch:size=4m'], ['/tmp', '/scratch']],
    secrets: ['public', 'private'].map((source) => [{ source, target: `/run/secrets/${source}` }]),
    configs: [[{ source: 'script', target: '/etc/script.sh' }]],
  };
}

export function drawProject(seed: number): Project {
  const random = seededRandom(seed);
  const pick = <T>(items: readonly T[]) => items[randomInt(random, 0, items.length - 1)] as T;
  const name = `drawn${seed}`;
  const services: Record<string, Service> = {};
  for (const [index, key] of KEYS.entries()) {
    const port = 10_000 + (seed % 1000) * KEYS.length + index;
    const settings = Object.entries(choices(name, key, port))
      .filter(() => random.float() < SHARE)
      .map(([setting, forms]) => [setting, pick(forms)]);
    const dependencies = Object.entries(services)
      .filter(() => random.float() < 0.5)
      .map(([other, { healthcheck }]) => {
        const condition = healthcheck === HEALTHCHECK && pick(['service_healthy', undefined]);
        return [other, { condition: condition || 'service_started' }];
      });
    services[key] = {
      ...Object.fromEntries(settings),
      restart: pick(['always', 'unless-stopped']),
      depends_on: Object.fromEntries(dependencies),
    };
  }
  return { name, services };
}
