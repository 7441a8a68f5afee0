// @covers manager/data/records swarmctl/data/volume

import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { converges, image, Lab, noLab } from '../lab.ts';

const skip = noLab;
const HOME = 'worker-1';
let lab: Lab;

const swarmctl = (line: string) => lab.swarmctl(lab.manager, ...line.split(' '));
const fileOf = (volume: string, path: string) => lab.stateFile(HOME, `volumes/${volume}/${path}`);
const scale = (name: string, replicas: number) => swarmctl(`service scale -d ${name}=${replicas}`);
const tasksOf = (name: string) => swarmctl(`service ps ${name} --format {{.CurrentState}}`);
const runs = (name: string) => converges(async () => assert.match(await tasksOf(name), /Running/));

function dataId(volume: string): string {
  return JSON.parse(readFileSync(fileOf(volume, 'stamp.json'), 'utf8')).stamp.id;
}

async function stop(name: string): Promise<void> {
  await scale(name, 0);
  await converges(async () => assert.doesNotMatch(await tasksOf(name), /Running/));
}

before(async () => {
  if (!skip) lab = await Lab.up({ workers: 1 });
});
after(() => lab?.down());

for (const isRestarted of [false, true]) {
  const title = `a released volume starts empty on its node, ${isRestarted ? 'after' : 'without'} a daemon restart`;
  test(title, { skip, concurrency: true }, async (t) => {
    const cases = ['running', 'stopped', 'waiting'].flatMap((state) =>
      ['_data', ''].map((lost) => ({
        state,
        lost,
        name: `${state}${lost}-${isRestarted}`,
        id: '',
      })),
    );
    for (const { name } of cases) {
      const flags = `--mount src=${name},dst=/data --stop-signal KILL --restart-delay 1s`;
      await swarmctl(
        `service create -d --name ${name} ${flags} --constraint node.role==worker ${image('whoami')}`,
      );
    }
    for (const one of cases) {
      await runs(one.name);
      one.id = dataId(one.name);
      writeFileSync(fileOf(one.name, '_data/note'), 'lost');
      if (one.state !== 'running') await stop(one.name);
      rmSync(fileOf(one.name, one.lost), { recursive: true });
    }
    if (isRestarted) await lab.verb('restart', HOME);

    const check = async ({ id, name, state }: (typeof cases)[number]) => {
      if (state === 'waiting') {
        await scale(name, 1);
        await converges(async () => {
          const { stdout } = await lab.trySwarmctl(lab.manager, 'why', name);
          assert.match(stdout, /is missing .*volume release/s);
        });
      } else if (state === 'running') {
        await assert.rejects(swarmctl(`volume release ${name}`), /Scale its service to 0/);
        await stop(name);
      }
      await converges(() => swarmctl(`volume release ${HOME}/${name}`));
      await scale(name, 1);
      await runs(name);
      assert.deepEqual(readdirSync(fileOf(name, '_data')), []);
      const renewed = dataId(name);
      assert.notEqual(renewed, id);
      // The next task must accept the new data.
      await swarmctl(`service update --force --update-monitor 0s ${name}`);
      assert.equal(dataId(name), renewed);
      await swarmctl(`service rm ${name}`);
    };
    await Promise.all(cases.map((one) => t.test(one.name, () => check(one))));
  });
}
