/**
 * `npm run check -- differential`: sends the same requests to a Docker engine and to ours, and lists where the
 * answers or the effects differ, except for the entries of known.jsonl. It starts both, which needs
 * root, or takes `--engine SOCKET --ours SOCKET` of running managers.
 * `--only PATTERN` chooses cases. `--record` keeps Docker's answers about the swarm
 * for the unit tests. `--accept REASON` adds what it lists to known.jsonl, under a reason of known.ts.
 */
import { appendFileSync, writeFileSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { parseArgs } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { pack } from 'tar-stream';
import { Api } from '../../bench/support/api.ts';
import { buildBusyboxImage } from '../../support/lab/busybox-image.ts';
import { compareAnswers, entriesFor, failedSteps, report, sortOut } from './compare.ts';
import { probes } from './effects/index.ts';
import { encode } from './expected.ts';
import { KNOWN_FILE, readKnown, reasons } from './known.ts';
import type { Surroundings } from './normalise.ts';
import { type Answers, Player } from './play.ts';
import { urlOf } from './request.ts';
import { nodeCases, swarmCases } from './requests/index.ts';
import { startBoth } from './start-both.ts';

const EXPECTED = 'test/compat/differential/expected.json';
const TIMEOUT_MS = 60_000;

const { values } = parseArgs({
  options: {
    accept: { type: 'string' },
    engine: { type: 'string' },
    ours: { type: 'string' },
    only: { type: 'string', default: '' },
    record: { type: 'boolean', default: false },
  },
});
const { engine, ours } = values;
if (!engine !== !ours) throw new Error('--engine and --ours are given together, or neither');
if (values.record && values.only) throw new Error('--record needs all cases, without --only');
if (values.accept && !reasons[values.accept])
  throw new Error(`known.ts has no reason ${values.accept}`);

if (engine && ours) process.exitCode = await compareEngines(new Api(engine), new Api(ours));
else {
  const both = await startBoth();
  try {
    process.exitCode = await compareEngines(both.engine, both.ours);
  } finally {
    await both.down();
  }
}

/** Resolves with the exit code. */
async function compareEngines(engine: Api, ours: Api): Promise<number> {
  const [theirPlayer, ourPlayer] = [await playerOf(engine), await playerOf(ours)];
  const chosen = new RegExp(values.only);
  const cases = [...swarmCases, ...nodeCases, ...probes].filter(
    ({ name, isShared }) => isShared || chosen.test(name),
  );
  const found = [];
  const failed: string[] = [];
  const theirAnswers: Answers[] = [];
  for (const one of cases) {
    const [a, b] = await Promise.all([theirPlayer.play(one), ourPlayer.play(one)]);
    theirAnswers.push(a);
    failed.push(...failedSteps(one, a));
    found.push(...compareAnswers(one, a, b));
  }
  if (values.record) {
    const { Version } = await engine.call<{ Version: string }>('GET', '/version');
    const recorded = encode(Version, swarmCases, theirAnswers);
    writeFileSync(EXPECTED, recorded);
  }
  engine.close();
  ours.close();
  const { unknown, ...sorted } = sortOut(found, readKnown());
  for (const paragraph of report(unknown)) console.log(`${paragraph}\n`);
  for (const step of failed) console.log(`a probe failed on Docker: ${step}`);
  const outdated = values.only === '' ? sorted.outdated : [];
  for (const entry of outdated) console.log(`known, but not seen: ${JSON.stringify(entry)}`);
  for (const entry of values.accept ? entriesFor(unknown, values.accept) : []) {
    appendFileSync(KNOWN_FILE, `${JSON.stringify(entry)}\n`);
  }
  const requests = cases.flatMap(({ steps }) => steps).length;
  console.log(
    `${requests} requests in ${cases.length} cases: ${found.length} differences, ` +
      `${found.length - unknown.length} of them known`,
  );
  return failed.length > 0 || unknown.length > 0 || outdated.length > 0 ? 1 : 0;
}

async function playerOf(api: Api): Promise<Player> {
  const { layer } = await buildBusyboxImage({ cmd: ['sh'] });
  const path = '/images/create?fromSrc=-&repo=busybox&tag=latest';
  await api.call('POST', path, gunzipSync(layer));
  return new Player(
    async (request) => {
      const { files, text, headers, method } = request;
      const body = files ? await tarOf(files) : request.body;
      const sent = text === undefined ? {} : { body: Buffer.from(text) };
      const type = text === undefined ? undefined : { 'content-type': 'application/json' };
      try {
        return await api.send(method, urlOf(request), {
          ...(body === undefined ? sent : { body }),
          ...(headers || type ? { headers: headers ?? type! } : {}),
          timeoutMs: TIMEOUT_MS,
        });
      } catch (error) {
        return { status: 0, body: `no answer: ${error}` };
      }
    },
    await surroundingsOf(api),
    { isLive: true },
  );
}

function tarOf(files: Readonly<Record<string, string>>): Promise<Buffer> {
  const tar = pack();
  for (const [name, text] of Object.entries(files)) tar.entry({ name, uid: 3, gid: 4 }, text);
  tar.finalize();
  return buffer(tar);
}

interface Info {
  readonly DockerRootDir: string;
  readonly ServerVersion: string;
  readonly Swarm: { readonly NodeVersion?: string };
}

async function surroundingsOf(api: Api): Promise<Surroundings> {
  const info = await api.call<Info>('GET', '/info');
  return [
    [info.DockerRootDir, 'root'],
    [info.ServerVersion, 'release'],
    [info.Swarm.NodeVersion ?? info.ServerVersion, 'release'],
  ];
}
