// @covers manager/data/kept manager/data/standby manager/data/records worker/engine/data

import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { checkoutOf, noHistory } from '../../compat/checkout.ts';
import { converges, image, Lab, lines, noLab } from '../lab.ts';
import { installOn, waitUntilReady } from '../upgrade-steps.ts';

const RELEASE = 'd39896cb';
const [HOME, SPARE] = ['manager', 'worker-1'];
let lab: Lab;

const swarmctl = (line: string) => lab.swarmctl(HOME, ...line.split(' '));
const fileOf = (volume: string) => lab.stateFile(HOME, `volumes/${volume}/_data/file`);

/** The content of each copy in a directory of volumes, by `HOST/NAME`. */
function copiesIn(dir: string): Record<string, string> {
  const entries = lab.hosts.flatMap((host) => {
    const root = lab.stateFile(host, dir);
    return (existsSync(root) ? readdirSync(root) : []).flatMap((name) => {
      const path = `${root}/${name}/_data/file`;
      return existsSync(path) ? [[`${host}/${name}`, readFileSync(path, 'utf8')]] : [];
    });
  });
  return Object.fromEntries(entries);
}

const standbys = () => Object.values(copiesIn('volumes/.standby'));
const standbyHas = (text: string) =>
  converges(async () => assert.ok(standbys().includes(text), `${standbys()}`));

function keptCopies(): Record<string, string> {
  return Object.fromEntries(
    Object.entries(copiesIn('volumes')).filter(
      ([name]) => name.includes('.replaced-') || name === `${HOME}/logs_data`,
    ),
  );
}

/** Deploys a stack whose volume `STACK_data` has one file, with the stack's name in it. */
async function deploy(stack: string): Promise<void> {
  const db = {
    image: image('busybox'),
    command: 'sleep 1d',
    stop_signal: 'SIGKILL',
    volumes: ['data:/data'],
    deploy: { update_config: { monitor: '100ms' } },
  };
  const path = lab.file(HOME, 'compose.yaml');
  writeFileSync(path, JSON.stringify({ services: { db }, volumes: { data: {} } }));
  await swarmctl(`node update --availability pause ${SPARE}`);
  await swarmctl(`stack deploy -c ${path} ${stack}`);
  await swarmctl(`node update --availability active ${SPARE}`);
  writeFileSync(fileOf(`${stack}_data`), stack);
}

/** The volume and its standby copy both have `text` when the restore replaces it. */
async function restoreOver(text: string): Promise<void> {
  writeFileSync(fileOf('shop_data'), text);
  await standbyHas(text);
  await swarmctl('backup restore --yes shop_data');
  await standbyHas('shop');
}

/** Deploys a stack, and empties and adopts its volume before the standby copy's next update. */
async function emptyOnPurpose(stack: string): Promise<void> {
  await deploy(stack);
  await swarmctl(`volume update --standby 1h ${stack}_data`);
  await standbyHas(stack);
  rmSync(fileOf(`${stack}_data`));
  await swarmctl(`service update --force ${stack}_db`);
  await swarmctl(`volume adopt ${HOME}/${stack}_data`);
}

describe('copies that 0.4.0 kept', { skip: noLab ?? noHistory(RELEASE) }, () => {
  let original: Record<string, string>;

  async function assertKept(added: readonly string[] = []): Promise<void> {
    const kept = keptCopies();
    assert.deepEqual(kept, { ...kept, ...original });
    assert.deepEqual(Object.values(kept).sort(), [...Object.values(original), ...added].sort());
    assert.deepEqual(standbys().sort(), ['orphan', 'shop']);
    assert.deepEqual(
      lines(await swarmctl('volume kept -q')).sort(),
      [...Object.keys(kept), `${SPARE}/orphan_data`].sort(),
    );
  }

  before(async () => {
    const initFlags = ['--dispatcher-heartbeat', '20s'];
    lab = await Lab.up({ checkout: checkoutOf(RELEASE), workers: 1, initFlags });
    const addTarget = 'echo canary | swarmctl backup target add --password-file - nas "$0"';
    await lab.exec(HOME, 'sh', '-c', addTarget, lab.file(HOME, 'backups'));
    await deploy('logs');
    await swarmctl(`volume move logs_data --to ${SPARE}`);
    await emptyOnPurpose('orphan');
    await swarmctl('stack rm orphan');
    await converges(() => swarmctl('volume rm orphan_data'));
    await deploy('shop');
    await swarmctl('volume update --standby 5s shop_data');
    await swarmctl('backup run shop_data');
    await restoreOver('old');
    original = keptCopies();
    assert.deepEqual(Object.values(original).sort(), ['logs', 'old', 'old']);
  });
  after(() => lab?.down());

  test('replaced, duplicate, stale and standby copies outlast the upgrade, and are listed', async (t) => {
    for (const host of [SPARE, HOME]) {
      await installOn(lab, host);
      await waitUntilReady(lab);
    }
    await converges(() => assertKept());
    t.diagnostic(await swarmctl('volume kept'));
  });

  test('a further restore removes only its own duplicate', async () => {
    await restoreOver('new');
    await converges(() => assertKept(['new']));
  });

  test('a prune of the whole cluster removes none', async () => {
    await swarmctl('--cluster system prune -f -a --volumes');
    await assertKept(['new']);
  });

  test('stack down --volumes leaves no copy of a volume that was emptied on purpose', async (t) => {
    await emptyOnPurpose('queue');
    const { code, stderr } = await lab.trySwarmctl(HOME, 'stack', 'down', '-v', '-p', 'queue');
    t.diagnostic(stderr);
    assert.equal(code, 0);
    await assertKept(['new']);
    assert.doesNotMatch((await lab.trySwarmctl(HOME, 'why')).stdout, /queue_data/);
  });

  test('the standby copy of a deleted volume goes with the command that its finding names', async () => {
    const remedy = 'volume update --no-standby orphan_data';
    const { stdout } = await lab.trySwarmctl(HOME, 'why');
    assert.ok(stdout.replaceAll(/\s+/g, ' ').includes(remedy), stdout);
    await swarmctl(remedy);
    await converges(async () => assert.deepEqual(standbys(), ['shop']));
  });
});
