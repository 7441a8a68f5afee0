// @covers manager/stacks/data manager/data/records manager/data/backups swarmd/api/routes/data
// @covers manager/nodes/dispatcher/reports

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { slotVolumeName } from '../../../common/data/names.ts';
import { checkoutOf, noHistory } from '../../compat/checkout.ts';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { converges, image, Lab, noLab } from '../lab.ts';
import { installOn, waitUntilReady } from '../upgrade-steps.ts';

const RELEASE = 'd39896cb';
const WORKER = 'worker-1';
const BACKED_UP = { 'x-backup': { target: 'disk' } };

describe('imported and restored volumes, from 0.4.0 on', {
  skip: noLab ?? noHistory(RELEASE),
}, () => {
  let lab: Lab;
  let project: ProjectDirectory;

  /** Resolves with both streams. */
  async function swarmctl(line: string, { code = 0, host = lab.manager } = {}): Promise<string> {
    const result = await lab.tryExec(host, 'sh', '-c', `cd ${project.path}; swarmctl ${line} 2>&1`);
    assert.equal(result.code, code, `${line}\n${result.stdout}`);
    return result.stdout;
  }

  function deploy(args: string, volumes: object, anonymous: string[] = []): Promise<string> {
    const app = {
      image: image('busybox'),
      command: ['sh', '-c', 'touch /db/file && echo had-data; exec sleep 1d'],
      stop_signal: 'SIGKILL',
      volumes: [...Object.keys(volumes).map((name) => `${name}:/${name}`), ...anonymous],
      deploy: {
        placement: { constraints: ['node.role==worker'] },
        update_config: { monitor: '1s' },
      },
    };
    project.write('stack.yaml', JSON.stringify({ services: { app }, volumes }));
    return swarmctl(`stack deploy -c stack.yaml ${args}`);
  }

  /** The volumes that `down --volumes` would delete. */
  async function doomed(stack: string): Promise<string[]> {
    return (
      (await swarmctl(`stack down -v --dry-run ${stack}`)).match(/(?<=^ {2})\S+(?= on )/gm) ?? []
    );
  }

  before(async () => {
    project = new ProjectDirectory();
    project.write('password', 'the password');
    const initFlags = ['--dispatcher-heartbeat', '20s'];
    lab = await Lab.up({ workers: 1, checkout: checkoutOf(RELEASE), initFlags });
    await swarmctl(`backup target add disk ${project.path}/backups --password-file password`);
    await deploy('prod', { db: BACKED_UP });
    await swarmctl('backup run --stack prod');
    await swarmctl(`backup restore prod_db --as stage_db --node ${WORKER} --yes`);
    await swarmctl('volume create shop_db', { host: WORKER });
    await deploy('shop', { db: BACKED_UP });
    assert.deepEqual([await doomed('shop'), await doomed('prod')], [[], ['prod_db', 'stage_db']]);
    for (const host of lab.hosts) {
      await installOn(lab, host);
      await waitUntilReady(lab);
    }
  });
  after(async () => {
    await lab?.down();
    project?.remove();
  });

  test('the upgrade passes no volume, but backups cover those with a policy', async () => {
    assert.deepEqual([await doomed('shop'), await doomed('prod')], [[], ['prod_db']]);
    assert.match(await swarmctl('backup run --stack shop'), /Backed up shop_db/);
    assert.match(await swarmctl('backup ls --stack shop'), /shop_db/);
  });

  test('an unchanged deploy passes the volume, and says so', async () => {
    const passes = /shop_db on worker-1 passes from the admins to stack shop/;
    assert.match(await deploy('shop --dry-run', { db: BACKED_UP }), passes);
    assert.deepEqual(await doomed('shop'), []);
    assert.match(await deploy('shop --quiet', { db: BACKED_UP }), passes);
    await swarmctl('stack down shop');
    assert.match(await swarmctl('stack down -v shop'), /Deleted shop_db/);
  });

  test("copies of prod's data pass to the stack that declares them", async () => {
    await swarmctl(`backup restore prod_db --as stage_new --node ${WORKER} --yes`);
    await swarmctl('volume export prod_db -o db.tar');
    for (const name of ['stage_tar', 'prod_copy'])
      await swarmctl(`volume import ${WORKER}/${name} -i db.tar`);
    assert.deepEqual(await doomed('prod'), ['prod_db']);
    const plan = await deploy('stage', { db: {}, new: {}, tar: {} });
    assert.match(plan, /stage_db on worker-1 passes from stack prod/);
    assert.match(plan, /stage_new on worker-1 passes from the admins/);
    assert.deepEqual(await doomed('stage'), ['stage_db', 'stage_new', 'stage_tar']);
  });

  test("a stopped service's spec holds a volume, and finished tasks do not", async () => {
    await swarmctl('service scale stage_app=0');
    const refusal = await swarmctl('--cluster volume rm -f stage_db', { code: 1 });
    assert.match(refusal, /in use by service stage_app/);
    await converges(() => swarmctl(`volume release ${WORKER}/stage_tar`));
    await converges(() => swarmctl('volume rm stage_tar', { host: WORKER }));
    assert.match(await swarmctl('volume rm stage_db', { host: WORKER, code: 1 }), /stage_app/);

    await deploy('prod', {});
    await swarmctl('volume rm prod_db', { host: WORKER });
    assert.match(await swarmctl('service logs prod_app'), /had-data/);
  });

  test('a slot volume can be removed once its slot runs without it', async () => {
    await deploy('prod', {}, ['/cache']);
    const remove = `volume rm ${slotVolumeName({ service: 'prod_app', slot: 1 }, '/cache')}`;
    assert.match(await swarmctl(remove, { host: WORKER, code: 1 }), /by service prod_app/);
    await deploy('prod', {});
    await swarmctl(remove, { host: WORKER });
    await swarmctl('service update --force prod_app');
  });

  test("without a manager, a service's data is not removed unasked", async () => {
    await lab.verb('poweroff', lab.manager);
    assert.match(await swarmctl('volume rm stage_db', { host: WORKER, code: 1 }), /cannot tell/);
    await swarmctl('volume rm prod_copy', { host: WORKER });
  });
});
