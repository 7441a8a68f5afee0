import assert from 'node:assert/strict';
import { converges, type Lab, lines } from '../../e2e/lab.ts';
import { inTasks } from '../../e2e/upgrade-steps.ts';
import type { Level2Report } from './fixture.ts';
import { HTTPD, IMAGE, SERVICE } from './workload.ts';

const stackService = (...volumes: string[]) => ({
  image: IMAGE,
  command: 'httpd -f',
  stop_signal: 'SIGKILL',
  volumes: ['/bin/busybox:/bin/busybox:ro', ...volumes],
  deploy: { update_config: { monitor: '1s' } },
});

/** `./uploads` is an empty directory, and `./site` has a file. */
const COMPOSE = {
  services: {
    db: {
      ...stackService('db:/data', 'shared:/shared', '/anonymous', './uploads:/uploads'),
      environment: ['REVISION'],
    },
    app: stackService('shared:/shared', './site:/site'),
  },
  volumes: { db: {}, shared: {} },
};

/** Most data is on the worker, so a scheduler that ignored volumes would choose the manager. */
const ON_WORKER = `
  mkdir -p /srv/shop/uploads /srv/shop/site && cd /srv/shop
  echo site >site/file
  echo '${JSON.stringify(COMPOSE)}' >compose.yaml
  ${SERVICE} --name removed --mount src=orphan,dst=/data ${HTTPD}
  REVISION=1 swarmctl stack deploy --resolve-image never
  REVISION=2 swarmctl stack deploy --resolve-image never
  ${SERVICE} --name nightly --mode cron --schedule '0 0 29 2 *' --mount src=runs,dst=/data \\
    ${IMAGE} sh -c 'echo run >>/data/file; echo runs: $(cat /data/file)'
  swarmctl job run nightly`;

const ON_MANAGER = `
  ${SERVICE} --name pinned --mount src=kept,dst=/data ${HTTPD}
  ${SERVICE} --name moved --mount src=moved,dst=/data ${HTTPD}`;

/** The webhook's receiver is the service `web`. Holds do not outlast the operation that takes them. */
const REST = `
  ${SERVICE} --name cache --replicas 2 --replicas-max-per-node 1 -e 'NODE={{.Node.Hostname}}' \\
    --mount src=cache,dst=/data ${HTTPD}
  swarmctl volume move moved --to worker-1
  swarmctl service rm removed
  swarmctl webhook create ops http://127.0.0.1:8080/hook
  swarmctl user create ci --role deployer --stack shop --no-certificate`;

/** API paths of the objects that `deployLevel2Features` creates. */
export const LEVEL_2_PATHS = [
  ...['pinned', 'moved', 'cache', 'shop_db', 'shop_app'].map((name) => `/services/${name}`),
  '/volume-moves',
  '/jobs/nightly',
  '/stacks/shop/revisions',
  '/users/ci',
  '/webhooks',
];

/** Adds volumes, a stack, a cron job and a user. Files are written by `exec`, so no new task recreates them. */
export async function deployLevel2Features(lab: Lab): Promise<Level2Report> {
  const run = (script: string) => lab.exec(lab.manager, 'sh', '-ec', script);
  const write = (service: string, script: string, tasks = 1) =>
    converges(async () => {
      assert.equal((await inTasks(lab, service, `${script}; echo done`)).length, tasks, service);
    });

  await run(`swarmctl node update --availability pause manager ${ON_WORKER}`);
  await write('removed', 'echo orphan >/data/file');
  await write('shop_db', 'for d in data shared anonymous uploads; do echo $d >/$d/file; done');
  await run('swarmctl node update --availability active manager');

  await run(`swarmctl node update --availability pause worker-1 ${ON_MANAGER}`);
  await write('pinned', 'echo pinned >/data/file');
  await write('moved', 'echo before the move >/data/file');
  await run(`swarmctl node update --availability active worker-1 ${REST}`);
  await write('moved', 'echo after the move >/data/file');
  await write('cache', 'echo copy of $NODE >/data/file', 2);

  const revoked = await run('swarmctl user token create ci');
  await run('swarmctl user token revoke ci "$(swarmctl user token ls -q ci)"');
  const valid = await run('swarmctl user token create ci');
  return { tokens: { valid, revoked }, audit: await auditRecords(lab) };
}

export async function auditRecords(lab: Lab): Promise<string[]> {
  const format = '{{.Time}} {{.Node}} {{.User}} {{.Action}} {{.Object}} {{.Detail}} {{.Outcome}}';
  return lines(await lab.swarmctl(lab.manager, 'audit', '-n', '1000', '--format', format));
}
