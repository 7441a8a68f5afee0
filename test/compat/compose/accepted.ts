/** The intended differences. Each is a row of the table in docs/reference/compose.md. */

import { ABSENT, type Difference } from './differences.ts';
import { isJob, mountsOf } from './project.ts';
import type { Step } from './transcript.ts';
import type { Accepted } from './verdict.ts';

type Pattern = string | RegExp;

/** Compose starts the same container again in these steps. */
const RESTARTS: readonly Step[] = ['crash', 'restart', 'start', 'reboot'];

function is(one: Difference, fact: Pattern, compose: Pattern, stack: Pattern): boolean {
  const fits = (text: string, pattern: Pattern) =>
    typeof pattern === 'string' ? text === pattern : pattern.test(text);
  return fits(one.fact, fact) && fits(one.compose, compose) && fits(one.stack, stack);
}

/** The name or path that the fact is about. */
const subject = ({ fact }: Difference): string => fact.replace(/.* /, '');
const sets = ({ service }: Difference, variable: string): boolean =>
  Boolean(service.environment?.[variable]);
const hasData = ({ service }: Difference): boolean =>
  Boolean(service.image || service.volumes?.some((text) => !text.endsWith(':ro')));
const referenceOf = (one: Difference) =>
  [...(one.service.secrets ?? []), ...(one.service.configs ?? [])].find(
    ({ target }) => target === subject(one),
  );
/** Relative binds that become copies, not volumes. */
const isCopy = (one: Difference): boolean =>
  mountsOf(one.service).some(
    ({ source, target }) => source.endsWith('conf') && subject(one).startsWith(target),
  );
const addressesIn = (text: string): string[] => text.match(/<.*?>/g) ?? [];

const NETWORK: readonly Accepted[] = [
  {
    row: "A service's name",
    reason: 'a cached VIP stays valid when a task is replaced or moves',
    matches: (one) =>
      is(one, /^resolve /, /^</, `<VIP:${addressesIn(one.compose)[0]?.slice(1)}`) ||
      is(
        one,
        /^reverse /,
        /./,
        `${one.project.name}_${subject(one)}.${one.compose.replace(/.*\./, '')}`,
      ),
    warning: (one) => sets(one, 'LISTEN') && /cannot bind/,
  },
  {
    row: "A container's reverse name",
    reason: 'two tasks of a slot overlap in an update, and each needs a name of its own',
    matches: (one) =>
      is(one, /^reverse /, /./, new RegExp(`^${one.project.name}_${subject(one)}\\.1\\.<task>\\.`)),
  },
  {
    row: 'Source address',
    reason: 'replies must return through the load balancer',
    matches: (one) => is(one, /^source /, /^</, one.compose.replace(`<${one.key}@`, '<node@')),
    warning: (one) => sets(one, 'TRUSTED_PROXIES') && /come from a load balancer/,
  },
  {
    row: 'Subnets',
    reason: "each node assigns Docker's range to its own bridges",
    matches: (one) => is(one, 'is in 10/8', 'no', 'yes'),
    warning: (one) => sets(one, 'REAL_IP_FROM') && /not in Docker's range/,
  },
  {
    row: 'A service that is not healthy yet',
    reason: 'an update loses no request only if traffic waits for the health check',
    matches: (one) =>
      (is(one, /^call before healthy /, subject(one), '') ||
        (one.step === 'restart' &&
          one.service.depends_on?.[subject(one)]?.condition === 'service_started' &&
          is(one, /^call while stopping /, subject(one), ''))) &&
      subject(one) !== one.key &&
      Boolean(one.project.services[subject(one)]?.['healthcheck']),
    warning: (one) => one.step === 'up' && /health checks that call each other/,
  },
  {
    row: 'Interfaces',
    reason:
      'an overlay has no gateway, so egress and published ports have dual-stack networks of their own',
    matches: (one) =>
      is(
        one,
        /^(default route|hosts host\.docker\.internal)$/,
        /^<gateway@/,
        '<gateway@swarm_gwbridge>',
      ) ||
      is(one, 'has IPv6', 'no', 'yes') ||
      (one.fact === 'interfaces' &&
        addressesIn(one.compose)[0] === addressesIn(one.stack)[0] &&
        `${addressesIn(one.compose)}` ===
          `${addressesIn(one.stack).filter((text) => !/@(swarm_gwbridge|ingress)>/.test(text))}`),
  },
  { row: 'MTU', reason: 'VXLAN takes 50 bytes', matches: (one) => is(one, 'MTU', '1500', '1450') },
  {
    row: '`/etc/hosts`',
    reason: 'it is the same address, in canonical form',
    matches: (one) => is(one, /^hosts ip6-/, `${one.stack}0`, /::$/),
  },
  {
    row: 'A host with only loopback name servers',
    reason: 'queries go to no third party that the operator did not choose',
    matches: (one) =>
      one.service.network_mode === 'none' && is(one, 'resolver', /^(nameserver 8\.8\.\S+ ?)+$/, ''),
  },
];

const LIFECYCLE: readonly Accepted[] = [
  {
    row: 'Files outside volumes',
    reason: 'a task runs once, and its replacement may be on another node',
    matches: (one) => RESTARTS.includes(one.step) && is(one, 'keeps /tmp', 'yes', 'no'),
  },
  {
    row: 'Host name',
    reason: 'it lasts as long as the files that may refer to it',
    matches: (one) =>
      hasData(one)
        ? one.step === 'redeploy' && is(one, 'keeps hostname', 'no', 'yes')
        : !one.service.hostname && is(one, 'keeps hostname', 'yes', 'no'),
  },
  {
    row: 'Restart policy',
    reason: 'a service must outlive its node',
    matches: (one) =>
      is(one, 'starts', '0', '1') &&
      (one.service.restart === 'on-failure'
        ? one.step === 'reboot'
        : !one.service.restart && !isJob(one.service)),
  },
  {
    row: 'Deploys and `restart`',
    reason: 'the old task serves until the new one is ready',
    matches: (one) =>
      (one.step === 'redeploy' || one.step === 'restart') &&
      ((!hasData(one) && is(one, 'stops before its successor starts', 'yes', 'no')) ||
        is(one, /^call while stopping /, '', subject(one))),
  },
  {
    row: '`depends_on`',
    reason: 'a dependent that starts too early would crash again',
    matches: (one) => RESTARTS.includes(one.step) && is(one, /^starts after healthy /, 'no', 'yes'),
  },
  {
    row: 'A completed job',
    reason: 'its result is recorded, and a migration need not be repeatable',
    matches: (one) =>
      (one.step === 'restart' || one.step === 'start') &&
      (isJob(one.service)
        ? is(one, 'starts', '1', '0')
        : is(one, /^starts after exit /, /./, ABSENT)),
  },
  {
    row: 'Host shutdown',
    reason: "the node's tasks leave the load balancers first, so that other nodes take over",
    matches: (one) => one.step === 'reboot' && is(one, /^call while stopping /, subject(one), ''),
  },
];

const SETTINGS: readonly Accepted[] = [
  {
    row: 'Secrets and configs',
    reason: "stack files rely on these defaults, and a laptop's UID means nothing on a node",
    matches: (one) => {
      const file = referenceOf(one);
      if (!file) return false;
      const { uid = '0', mode = file.source === 'script' ? 0o555 : 0o444 } = file;
      return (
        is(one, /^owner /, /^1000:/, `${uid}:0`) ||
        is(one, /^mode /, /./, mode.toString(8)) ||
        is(one, /^readable /, 'no', 'yes') ||
        (!one.service.configs?.includes(file) && is(one, /^flags /, '', 'nosuid nodev noexec'))
      );
    },
    warning: (one) => is(one, /^mode /, '600', '444') && /private key gets the mode 0444/,
  },
  {
    row: 'Those from `content` or `environment`',
    reason: "they are mounted like all others, which keeps secrets off the node's disk",
    matches: (one) =>
      ['inline', 'variable'].includes(referenceOf(one)?.source ?? '') &&
      is(one, /^writable /, 'yes', 'no'),
  },
  {
    row: 'Relative bind mounts',
    reason: "nodes get copies, since they cannot see the client's directory",
    matches: (one) =>
      isCopy(one) &&
      (is(one, /^owner .*(?<!\.pem)$/, '1000:1000', '0:0') ||
        is(one, /^flags .*(?<!\.sh)$/, '', 'nosuid nodev noexec') ||
        is(one, 'writable /etc/single.conf', 'yes', 'no') ||
        is(one, 'writable /etc/app', 'no', 'yes') ||
        is(one, 'keeps /etc/app', ABSENT, 'no')),
    warning: (one) => one.fact === 'writable /etc/single.conf' && /read-only copy/,
  },
  {
    row: '`tmpfs`',
    reason: 'a restarted container has the mount point, whose mode runc gives to the tmpfs',
    dependsOnHost: true,
    matches: (one) => RESTARTS.includes(one.step) && is(one, 'keeps /scratch', ABSENT, 'no'),
  },
  {
    row: '`{{…}}` in `environment`',
    reason: 'stack files rely on task templates',
    matches: (one) =>
      is(one, 'env SLOT', '{{.Task.Slot}}', '1') || is(one, 'env CONSTANT', '{{ "text" }}', 'text'),
    warning: (one) => one.fact === 'env CONSTANT' && /expanded as a task template/,
  },
  {
    row: '`mem_reservation`',
    reason: 'the scheduler keeps that memory free instead',
    dependsOnHost: true,
    matches: (one) =>
      Boolean(one.service['mem_reservation']) && /^cgroup memory\.(low|soft_limit)/.test(one.fact),
  },
];

export const ACCEPTED: readonly Accepted[] = [...NETWORK, ...LIFECYCLE, ...SETTINGS];
