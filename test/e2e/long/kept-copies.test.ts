// @covers manager/data/kept worker/engine/data/kept

import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

const skip = noLab;
const SPARE = 'worker-1';
let lab: Lab;

const swarmctl = (line: string) => lab.swarmctl(lab.manager, ...line.split(' '));
const fileOf = (volume: string, host = lab.manager) =>
  lab.stateFile(host, `volumes/${volume}/_data/rows`);
const causes = async () => lines(await swarmctl('volume kept --format {{.Cause}}')).sort();
const keptBy = async (line: string) =>
  /db\.replaced-\w{6}/.exec(await swarmctl(line))?.[0] ?? assert.fail(line);

function standbyHas(text: string): Promise<void> {
  const dir = lab.stateFile(SPARE, 'volumes/.standby');
  return converges(async () => {
    const file = readdirSync(dir)
      .map((name) => `${dir}/${name}/_data/rows`)
      .find(existsSync);
    assert.equal(file && readFileSync(file, 'utf8'), text);
  });
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 1 });
  const backups = lab.file(lab.manager, 'backups');
  await lab.exec(
    lab.manager,
    'sh',
    '-c',
    `echo canary-password >/run/password; mkdir -p ${backups}`,
  );
  await swarmctl(`backup target add local ${backups} --password-file /run/password`);
  await swarmctl(`node update --availability pause ${SPARE}`);
  await swarmctl(
    `service create --name db --stop-signal KILL --mount src=db,dst=/data ${image('busybox')} sleep 1d`,
  );
  await swarmctl(`node update --availability active ${SPARE}`);
});

after(() => lab?.down());

test('restores and an undo keep each state once, under the printed names', { skip }, async () => {
  writeFileSync(fileOf('db'), 'old');
  await swarmctl('backup run --target local db');
  writeFileSync(fileOf('db'), 'new');
  await swarmctl('volume update --standby 5s db');
  await standbyHas('new');
  const undo = await keptBy('backup restore --yes db');
  await standbyHas('old');
  await swarmctl(`volume export -o /run/undo.tar ${undo}`);
  const redo = await keptBy('volume import --force --stop -i /run/undo.tar db');
  await standbyHas('new');
  assert.equal(await keptBy('backup restore --yes db'), undo);
  await standbyHas('old');
  await swarmctl('volume update --no-standby db');
  assert.equal(await keptBy('volume import --force --stop -i /run/undo.tar db'), redo);
  await converges(async () => assert.deepEqual(await causes(), ['import', 'restore']));
  assert.deepEqual(
    [undo, redo].map((name) => readFileSync(fileOf(name), 'utf8')),
    ['new', 'old'],
  );
});

test('one command removes the replaced and the stale copies', { skip }, async () => {
  await swarmctl(`volume move db --to ${SPARE}`);
  await converges(async () => assert.deepEqual(await causes(), ['import', 'move', 'restore']));
  await assert.rejects(swarmctl('volume kept --remove'), /add --yes/);
  assert.match(await swarmctl('volume kept --remove --yes --older-than 1d'), /No kept copies/);
  assert.match(await swarmctl('volume kept --remove --yes db'), /Removed 3 kept copies/);
  assert.equal(await swarmctl('volume ls --cluster -q'), `${SPARE}/db`);
  assert.equal(readFileSync(fileOf('db', SPARE), 'utf8'), 'new');
});
