import assert from 'node:assert/strict';
import { converges, type Lab } from '../../e2e/lab.ts';
import type { Level4Report } from './fixture.ts';
import { prints } from './level-2-checks.ts';
import {
  assertRouteAnswers,
  COMPOSE_BUSYBOX,
  inspect,
  QUICK_SERVICE,
  servedCertificates,
  standbyTime,
} from './level-3-workload.ts';
import { HTTPD, IMAGE } from './workload.ts';

/** With another `FILE`, the service answers 404. */
const SERVE_FILE = `-e FILE=index.html ${IMAGE} sh -c 'echo $PAGE >/www/$FILE; exec httpd -f -h /www'`;
const UPDATE = 'swarmctl service update -d --no-resolve-image';
const ON_WORKER = '--constraint node.role==worker';

/** Its certificate is that of a secret, and outlives both the secret and the route that named it. */
export const KEPT_HOST = 'kept.test';
const CERTIFICATE = `
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 36500 -keyout - \\
    -subj /CN=${KEPT_HOST} -addext subjectAltName=DNS:${KEPT_HOST} | swarmctl secret create kept-tls -
  ${QUICK_SERVICE} --name named --replicas 0 --route ${KEPT_HOST}/old:80,cert=kept-tls ${HTTPD}
  ${QUICK_SERVICE} --name heir -e PAGE=heir --route ${KEPT_HOST}:80 ${SERVE_FILE}`;

/** Each is routed at `NAME.test`, and its first version serves the page `old`. */
const UPDATED_SERVICES = {
  paused: '--replicas 2 --update-response-timeout 2s --update-failure-action pause',
  reverted: '--update-response-timeout 2s --update-failure-action rollback',
  measured: '--canary steps=10/50,interval=1h',
  gated: '--canary steps=0,interval=5s,manual',
};

const STACK = {
  services: {
    web: {
      image: IMAGE,
      command: 'httpd -f',
      stop_signal: 'SIGKILL',
      volumes: [COMPOSE_BUSYBOX, 'media:/data'],
      deploy: { replicas: 2, update_config: { monitor: '1s' } },
    },
  },
  volumes: { media: { 'x-writers': 'many' } },
};

/** API paths of the objects that `deployLevel4Features` creates. */
export const LEVEL_4_PATHS = [
  ...['heir', ...Object.keys(UPDATED_SERVICES), 'uploads_web', 'emptied'].map(
    (name) => `/services/${name}`,
  ),
  '/stacks/uploads/revisions',
];

/**
 * Adds kept logs, certificates and copies, a volume with many writers, and updates that have not ended.
 * Continues `deployLevel3Features`. The VXLAN filter needs no step, since a new swarm enforces it.
 */
export async function deployLevel4Features(lab: Lab): Promise<Level4Report> {
  await keepLogs(lab);
  const certificates = await keepCertificate(lab);
  await shareVolume(lab);
  await startUpdates(lab);
  return { certificates, ...(await keepCopies(lab)) };
}

function run(lab: Lab, script: string): Promise<string> {
  return lab.exec(lab.manager, 'sh', '-ec', script);
}

/** The log of `expired` is deleted at once, which the worker records. That of `logged` stays. */
async function keepLogs(lab: Lab): Promise<void> {
  for (const [name, flags] of [
    ['expired', '--task-log-max-age 1ms'],
    ['logged', ''],
  ] as const) {
    process.env['SWARMD_FLAGS'] = flags;
    await lab.verb('restart', 'worker-1');
    const command = `sh -c 'echo the line of ${name}; exec sleep 86400'`;
    await run(lab, `${QUICK_SERVICE} --name ${name} ${ON_WORKER} ${IMAGE} ${command}`);
    await converges(() => run(lab, `swarmctl service logs ${name} | grep 'the line'`));
    await run(lab, `swarmctl service rm ${name}`);
    const containers = () => lab.swarmctl('worker-1', 'ps', '-aq', '--filter', `name=${name}`);
    await converges(async () => assert.equal(await containers(), ''));
  }
}

async function keepCertificate(lab: Lab): Promise<Level4Report['certificates']> {
  await run(lab, CERTIFICATE);
  await assertRouteAnswers(lab, KEPT_HOST, 'heir');
  await run(lab, 'swarmctl service rm named');
  await converges(() => run(lab, 'swarmctl secret rm kept-tls'));
  return servedCertificates(lab, [KEPT_HOST]);
}

/** On the worker, so a scheduler that ignored the volume would choose the manager for a new replica. */
async function shareVolume(lab: Lab): Promise<void> {
  const deploy = `
    mkdir /srv/uploads && cd /srv/uploads
    echo '${JSON.stringify(STACK)}' >compose.yaml
    swarmctl node update --availability pause manager
    swarmctl stack deploy --resolve-image never uploads
    swarmctl node update --availability active manager`;
  await run(lab, deploy);
  const write = 'echo upload >/data/file; echo done';
  await prints(lab, 'uploads_web', write, 'worker-1: done', 'worker-1: done');
}

async function startUpdates(lab: Lab): Promise<void> {
  for (const [name, flags] of Object.entries(UPDATED_SERVICES)) {
    const route = `--route ${name}.test:80`;
    await run(lab, `${QUICK_SERVICE} --name ${name} ${flags} ${route} -e PAGE=old ${SERVE_FILE}`);
  }
  for (const name of Object.keys(UPDATED_SERVICES)) {
    await assertRouteAnswers(lab, `${name}.test`, 'old');
    const fault = ['paused', 'reverted'].includes(name) ? '--env-add FILE=misplaced' : '';
    await run(lab, `${UPDATE} --env-add PAGE=new ${fault} ${name}`);
  }
  await converges(async () => {
    assert.equal((await inspect(lab, 'paused')).UpdateStatus.State, 'paused');
    assert.equal((await inspect(lab, 'reverted')).UpdateStatus.State, 'rollback_completed');
    assert.equal((await inspect(lab, 'measured')).CanaryStatus.Phase, 'measuring');
    assert.equal((await inspect(lab, 'gated')).CanaryStatus.Phase, 'awaiting_promotion');
  });
}

/** Empties a protected volume, which keeps its last full standby copy and backup. */
async function keepCopies(lab: Lab): Promise<Omit<Level4Report, 'certificates'>> {
  const create = `
    swarmctl volume create --backup disk --backup-keep last=1 --snapshot-max-pause 1m emptied
    ${QUICK_SERVICE} --name emptied --mount src=emptied,dst=/data ${HTTPD}`;
  await run(lab, create);
  await prints(lab, 'emptied', 'echo the last copy >/data/file; echo done', 'manager: done');
  await run(lab, 'swarmctl volume update --standby 2s emptied');
  await converges(() => standbyTime(lab, 'emptied'));
  await run(lab, 'swarmctl backup run emptied');
  const keptBackup = await run(lab, 'swarmctl backup ls -q emptied');

  await prints(lab, 'emptied', 'rm -f /data/file; echo done', 'manager: done');
  const keptVolume = await converges(() =>
    lab.exec('worker-1', 'sh', '-c', 'swarmctl volume ls -q | grep ^emptied.replaced-'),
  );
  await run(lab, 'swarmctl volume update --standby 24h emptied; swarmctl backup run emptied');
  return { keptVolume, keptBackup };
}
