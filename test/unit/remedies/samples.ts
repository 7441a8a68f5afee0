// A sample of every remedy. The types of these tables make the compiler name a missing one.

import { parseRoute } from '../../../common/edge/routes/parse.ts';
import type {
  CommandAction,
  CommandRemedy,
  Remedy,
  RouteChange,
  ServiceRemedy,
  SpecRemedy,
  Values,
} from '../../../common/remedies/remedy.ts';
import type { Scalar } from '../../../common/remedies/settings.ts';
import type { Subject } from '../../../common/remedies/subject.ts';

export interface Sample {
  readonly remedy: (service: Subject) => Remedy;
  /** The user's value for the placeholder. */
  readonly choice?: string;
  /** The service's keys before the remedy. */
  readonly keys?: object;
  /** Its labels, if the `docker` CLI deploys it. They replace its extension keys. */
  readonly labels?: Readonly<Record<string, string>>;
}

const CRON = {
  keys: { 'x-swarm': { cron: '@daily' } },
  labels: { 'swarm.cron.schedule': '@daily' },
};
const ROUTES = ['a.example.com:80', 'b.test/api:81,allow=10.0.0.0/8'];
const ROUTED = { keys: { 'x-routes': ROUTES }, labels: { 'swarm.routes': ROUTES.join(' ') } };
const PORTS = {
  keys: {
    ports: [
      { published: 7000, target: 70 },
      { published: 8000, target: 80, mode: 'host' },
    ],
  },
};
const CONSTRAINTS = ['node.labels.a == b', 'node.zone==c'];
const PLACED = { keys: { deploy: { placement: { constraints: CONSTRAINTS } } } };

const SCALARS: Readonly<Record<Scalar, Omit<Sample, 'remedy'> & { choice: string }>> = {
  'response-timeout': { choice: '45s' },
  'listen-timeout': { choice: '50s' },
  'update-order': {
    choice: 'start-first',
    keys: { deploy: { update_config: { order: 'stop-first' } } },
  },
  replicas: { choice: '3', keys: { scale: 0 } },
  canary: { choice: 'steps=20/50,interval=2m' },
  autoscale: { choice: 'min=1,max=3,cpu=60' },
  schedule: { ...CRON, choice: '0 3 * * 1' },
  timezone: { ...CRON, choice: 'Europe/Paris' },
  overlap: { ...CRON, choice: 'replace' },
  'run-timeout': { ...CRON, choice: '40s' },
  'catch-up': { ...CRON, choice: '30s' },
  'replicas-per-node': { choice: '2' },
  restart: { choice: 'on-failure' },
  image: { choice: 'web:2' },
  'health-start-period': { choice: '90s', keys: { healthcheck: { test: 'true' } } },
  'post-start-timeout': { choice: '5m' },
  'stop-grace-period': { choice: '1m' },
  'memory-limit': { choice: '64M', keys: { mem_limit: '32m' } },
  'cpu-limit': { choice: '0.5', keys: { cpus: 0.25 } },
  'memory-reservation': { choice: '16M', keys: { mem_reservation: '32m' } },
  'cpu-reservation': { choice: '0.1' },
};

type Keys<T> = T extends unknown ? keyof T : never;

const ROUTE_CHANGES: Readonly<Record<Keys<RouteChange>, readonly RouteChange[]>> = {
  port: [{ port: 8080 }],
  check: [{ check: 'PATH' }],
  protocol: [{ protocol: 'https' }, { protocol: 'h2c' }],
  tls: [{ tls: 'internal' }],
};

function scalars(remedy: (service: Subject, setting: Scalar, value: string) => Remedy): Sample[] {
  return Object.entries(SCALARS).map(([setting, sample]) => ({
    ...sample,
    remedy: (service) => remedy(service, setting as Scalar, sample.choice),
  }));
}

const set =
  (values: Values): Sample['remedy'] =>
  (service) => ({ action: 'set', service, values });

export const SPEC_SAMPLES: Readonly<Record<SpecRemedy['action'], readonly Sample[]>> = {
  set: [
    ...scalars((service, setting, value) => set({ [setting]: value })(service)),
    {
      remedy: set({ restart: 'none' }),
      keys: { deploy: { restart_policy: { condition: 'any' } } },
    },
    { remedy: set({ 'response-timeout': '0ms' }) },
    {
      remedy: set({ autoscale: 'none', replicas: 4 }),
      keys: { 'x-autoscale': { max: 2 } },
      labels: { 'swarm.autoscale': 'max=2' },
    },
    {
      remedy: set({ canary: 'none' }),
      keys: { 'x-canary': true },
      labels: { 'swarm.canary': 'true' },
    },
  ],
  raise: [
    {
      choice: '45s',
      remedy: (service) => ({ action: 'raise', service, setting: 'response-timeout' }),
    },
  ],
  change: scalars((service, setting) => ({ action: 'change', service, setting })),
  'change-routes': Object.values(ROUTE_CHANGES)
    .flat()
    .map((to) => ({
      ...ROUTED,
      choice: '/up',
      remedy: (service) => ({
        action: 'change-routes',
        service,
        routes: [parseRoute('a.example.com:80')],
        to,
      }),
    })),
  'add-route': [
    {
      ...ROUTED,
      remedy: (service) => ({ action: 'add-route', service, route: parseRoute('b.test/api:81') }),
    },
  ],
  'remove-route': [
    { ...ROUTED, remedy: (service) => ({ action: 'remove-route', service, name: 'b.test/api' }) },
  ],
  unpublish: [
    { ...PORTS, remedy: (service) => ({ action: 'unpublish', service, port: '70/tcp' }) },
  ],
  republish: [
    {
      ...PORTS,
      remedy: (service) => ({
        action: 'republish',
        service,
        port: '80/tcp',
        to: '81/udp',
        entries: [{ published: 8000, isHostMode: true }],
      }),
    },
  ],
  'replace-constraint': [{}, { to: 'node.labels.zone==c' }].map((to) => ({
    ...PLACED,
    remedy: (service) => ({
      action: 'replace-constraint',
      service,
      constraints: CONSTRAINTS,
      from: 'node.zone==c',
      ...to,
    }),
  })),
};

/** The words for a stack's service. */
export const OPERATIONS: Readonly<Record<ServiceRemedy['action'], string>> = {
  retry: 'deploy again',
  restart: 'run "swarmctl stack restart -p app app_web" (replaces the tasks)',
  start: 'run "swarmctl stack start -p app app_web"',
  stop: 'run "swarmctl stack stop -p app app_web"',
  'roll-back': 'run "swarmctl service rollback app_web" and revert the Compose file',
  'accept-release': 'deploy again with --skip-response-check',
  'skip-response-check': 'deploy again with --skip-response-check',
  'send-login': 'deploy again with --with-registry-auth',
};

export const COMMAND_ARGS: Readonly<Record<CommandAction, readonly string[]>> = {
  'run-job': ['web'],
  'resume-job': ['web'],
  'reset-schedule': ['web'],
  'undo-rollback': ['web'],
  'promote-canary': ['web'],
  'renew-certificate': ['*.a.test'],
  'activate-node': ['a'],
  'remove-node': ['a'],
  'move-volume': ['a/data', '--to', 'NODE'],
  'adopt-copy': ['a/data'],
  'adopt-older-copy': ['a/data'],
  'release-volume': ['a/data', 'a//srv/my files'],
  'create-empty-volume': ['data'],
  'promote-standby': ['data'],
  'discard-standby': ['data'],
  'cancel-promotion': ['data'],
  'restore-backup': ['--backup', '0a1b2c3d', 'data'],
};

type OtherAction = Exclude<Remedy, SpecRemedy | ServiceRemedy | CommandRemedy>['action'];

export const OTHERS: Readonly<Record<OtherAction, Sample['remedy']>> = {
  'rotate-secret': ({ file }) => ({ action: 'rotate-secret', secret: 'key', stack: file?.stack }),
  'use-latest': (service) => ({ action: 'use-latest', service, kind: 'config', name: 'site' }),
};
