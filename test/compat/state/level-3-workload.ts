import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import type { VolumeStatus } from '../../../common/api/data/cluster-volumes.ts';
import { converges, type Lab, mustSucceed } from '../../e2e/lab.ts';
import { inTasks } from '../../e2e/upgrade-steps.ts';
import { type Level3Report, REPOSITORY } from './fixture.ts';
import { HTTPD, IMAGE, SERVICE } from './workload.ts';

export const BACKUP_PASSWORD = 'the backup password';
export const HTTP_PORT = 8780;
const HTTPS_PORT = 8743;
/** One has a certificate of the internal CA, and one that of a secret. */
const TLS_HOSTS = ['site.test', 'own.test'];
export const QUICK_SERVICE = `${SERVICE} --stop-signal KILL --update-monitor 1s`;
const SERVE_PAGE = `${IMAGE} sh -c 'echo $PAGE >/www/index.html; exec httpd -f -h /www'`;

/** The terms stay unagreed, so nothing contacts the directory. */
const ROUTES = `
  echo a2V5 | swarmctl route config -d --constraint-add node.role==worker --http-port ${HTTP_PORT} --https-port ${HTTPS_PORT} \\
    --trusted-proxy-add 192.0.2.0/24 --proxy-protocol --acme-directory https://127.0.0.1:14000/dir \\
    --acme-email admin@shop.test --acme-profile shortlived --acme-eab-key-id id --acme-eab-hmac-key-file -
  ${SERVICE} --name routed --replicas 0 --route shop.test/api:80,strip-prefix,sticky,hsts ${HTTPD}
  swarmctl cert renew shop.test
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 36500 -keyout - \\
    -subj /CN=own.test -addext subjectAltName=DNS:own.test | swarmctl secret create own-tls -
  ${QUICK_SERVICE} --name site -e PAGE=first --route site.test:80 --route own.test:80,cert=own-tls \\
    --canary steps=0,interval=5s,manual,header=X-Preview ${SERVE_PAGE}
  ${QUICK_SERVICE} --name sleeper -e PAGE=awake --route sleeper.test:80 \\
    --autoscale min=0,max=2,rps=50,idle=5s,down-delay=1m ${SERVE_PAGE}`;

/** No backup is scheduled, so the repository changes only when a test asks for it. */
const TARGET = `
  echo '${BACKUP_PASSWORD}' | swarmctl backup target add --password-file - disk ${REPOSITORY}
  swarmctl backup target update disk --cluster-keep last=2
  swarmctl volume create --backup disk --backup-keep daily=7 --snapshot-max-pause 1m saved
  ${QUICK_SERVICE} --name saver --mount src=saved,dst=/data ${HTTPD}
  ${SERVICE} --name protected --replicas 0 \\
    --mount source=later,target=/www,volume-label=swarm.volume.standby=1h ${HTTPD}`;

const container = { image: IMAGE, stop_signal: 'SIGKILL' };
export const COMPOSE_BUSYBOX = '/bin/busybox:/bin/busybox:ro';

/** The page comes from a sidecar's hook. */
const COMPOSE = {
  services: {
    main: {
      ...container,
      command: 'sleep 86400',
      volumes: [COMPOSE_BUSYBOX],
      deploy: { update_config: { monitor: '1s' } },
    },
    side: {
      ...container,
      command: 'httpd -f -h /www',
      volumes: [COMPOSE_BUSYBOX],
      network_mode: 'service:main',
      post_start: [{ command: ['sh', '-c', 'echo the hook >/www/index.html'] }],
    },
  },
};

const REST = `
  swarmctl stack limits set limited --replicas 4 --cpus 2 --memory 1g --ports 9000-9009
  mkdir /srv/paired && cd /srv/paired
  echo '${JSON.stringify(COMPOSE)}' >compose.yaml
  swarmctl stack deploy --resolve-image never paired
  swarmctl stack stop -p paired
  swarmctl owner share config page paired
  swarmctl webhook create --format slack chat http://127.0.0.1:8080/chat`;

/** API paths of the objects that `deployLevel3Features` creates. */
export const LEVEL_3_PATHS = [
  ...['routed', 'site', 'sleeper', 'saver', 'protected', 'mirrored', 'paired_main'].map(
    (name) => `/services/${name}`,
  ),
  '/routes/config',
  '/certificates/root',
  '/backup-targets/disk',
  '/backups',
  '/volumes/saved',
  '/stacks/limited/limits',
  '/owners',
];

/** Adds routes, service policies, backups, a standby copy and a stopped stack with a sidecar. */
export async function deployLevel3Features(lab: Lab): Promise<Level3Report> {
  const run = (script: string) => lab.exec(lab.manager, 'sh', '-ec', script);
  const write = (service: string, text: string, host: string) =>
    converges(async () => {
      const output = await inTasks(lab, service, `echo ${text} >/data/file; echo done`);
      assert.deepEqual(output, [`${host}: done`]);
    });

  await run(`${ROUTES} ${TARGET} ${REST}`);
  await assertRouteAnswers(lab, 'site.test', 'first');
  await releaseByCanary(lab, 'first', 'second');

  await run(`swarmctl node update --availability pause manager
    ${QUICK_SERVICE} --name mirrored --mount src=mirrored,dst=/data ${HTTPD}`);
  await write('mirrored', 'in the copy', 'worker-1');
  // The interval outlasts a test, which therefore promotes the copy of the release.
  await run(`swarmctl node update --availability active manager
    swarmctl volume update --standby 24h --snapshot-max-pause 1m mirrored`);
  const standbyTakenAt = await converges(() => standbyTime(lab, 'mirrored'));
  await write('mirrored', 'after the copy', 'worker-1');

  await write('saver', 'in the backup', 'manager');
  await run('swarmctl backup run saved');
  await write('saver', 'after the backup', 'manager');
  await converges(async () => assert.equal((await inspect(lab, 'sleeper')).Sleeping, true));
  await run('swarmctl backup run --cluster');
  return { certificates: await servedCertificates(lab), standbyTakenAt };
}

/** Updates `site`, whose policy holds the new page back until it is promoted. */
export async function releaseByCanary(lab: Lab, from: string, to: string): Promise<void> {
  const update = ['--no-resolve-image', '--env-add', `PAGE=${to}`, 'site'];
  await lab.swarmctl(lab.manager, 'service', 'update', ...update);
  assert.equal((await inspect(lab, 'site')).CanaryStatus.Phase, 'awaiting_promotion');
  await assertRouteAnswers(lab, 'site.test', to, '-H', 'X-Preview: always');
  assert.equal(await request(lab, 'site.test'), from);
  await lab.swarmctl(lab.manager, 'service', 'promote', 'site');
  await assertRouteAnswers(lab, 'site.test', to);
  await converges(async () => {
    assert.equal((await inspect(lab, 'site')).UpdateStatus.State, 'completed');
  });
}

export function assertRouteAnswers(lab: Lab, host: string, page: string, ...flags: string[]) {
  return converges(async () => assert.equal(await request(lab, host, ...flags), page));
}

/** The SHA-256 fingerprint of each host's certificate, as a client receives it. */
export async function servedCertificates(
  lab: Lab,
  hosts = TLS_HOSTS,
): Promise<Record<string, string>> {
  const entries = hosts.map(async (host) => {
    const chain = await request(lab, host, '-o', '/dev/null', '-w', '%{certs}');
    return [host, new X509Certificate(chain).fingerprint256];
  });
  return Object.fromEntries(await Promise.all(entries));
}

export async function inspect(lab: Lab, service: string) {
  return JSON.parse(await lab.swarmctl(lab.manager, 'service', 'inspect', service))[0];
}

/** When the standby copy of `volume` was taken. */
export async function standbyTime(lab: Lab, volume: string): Promise<string> {
  const api = ['curl', '-fsS', '--unix-socket', '/run/swarm/cluster.sock'];
  const { Volumes } = JSON.parse(
    await lab.exec(lab.manager, ...api, 'http://swarmd/cluster/volumes'),
  ) as { Volumes: (VolumeStatus & { Name: string })[] };
  const { Standby } = Volumes.find(({ Name }) => Name === volume)?.Protection ?? {};
  return Standby?.Copy?.TakenAt ?? assert.fail(JSON.stringify(Standby));
}

/** Unverified: only the daemons' clocks are set back to the validity of the fixture's certificates. */
export async function request(lab: Lab, host: string, ...flags: string[]): Promise<string> {
  const entry = ['--noproxy', '*', '--connect-to', `::${lab.address('worker-1')}:${HTTPS_PORT}`];
  const args = ['curl', '-fsSk', '--max-time', '60', ...entry, ...flags, `https://${host}/`];
  return mustSucceed(await lab.client(...args), args);
}
