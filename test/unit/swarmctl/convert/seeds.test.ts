import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StackPlan } from '../../../../common/api/stacks/stack.ts';
import { SEED_LABEL } from '../../../../common/data/volume-policy.ts';
import { DIRECTORY_BIT } from '../../../../common/data/volume-seed.ts';
import type { FileAccess } from '../../../../swarmctl/base/disk-files.ts';
import { ApiError } from '../../../../swarmctl/client/client.ts';
import type { Conversion } from '../../../../swarmctl/stack/convert/index.ts';
import { withDeferredVolumes } from '../../../../swarmctl/stack/deploy/seeding.ts';
import { convert, memoryFiles, type Setup, specOf } from './fixture.ts';

const tree = { 'data/a': 'a', 'data/sub/b': 'b' };
const WRITER = { web: ['./data:/data'] };
const NESTED = { ...WRITER, db: ['./data/sub:/db'] };

const specsOf = ({ spec }: Conversion) =>
  new Map(spec.Services.map(({ Spec }) => [Spec.Name ?? '', Spec]));

/** Converts services that have these `volumes`, and checks that a second deploy would change nothing. */
function deploy(
  mounts: Record<string, string[]>,
  setup: Setup = {},
  before?: Conversion,
): Conversion {
  const services = Object.entries(mounts).map(([key, volumes]) => [key, { image: 'a', volumes }]);
  const yaml = JSON.stringify({ services: Object.fromEntries(services) });
  const result = convert(yaml, { tree, ...setup, ...(before && { deployed: specsOf(before) }) });
  const again = convert(yaml, { tree, ...setup, replaced: new Set(), deployed: specsOf(result) });
  assert.deepEqual(again.spec, result.spec);
  return result;
}

const containerOf = (conversion: Conversion, key = 'web') =>
  specOf(conversion, key).TaskTemplate.ContainerSpec ?? assert.fail();
const short = (text: string) => text.replace(/(\/\.swarm-seed\/)?app_(.*)-\w{8}/, '$2');

function mounts(conversion: Conversion, key?: string): string[] {
  return (containerOf(conversion, key).Mounts ?? []).map(
    ({ Source = 'tmpfs', Target, ReadOnly, VolumeOptions }) =>
      [short(Source), VolumeOptions?.Subpath, Target, ReadOnly && 'ro'].filter(Boolean).join(' '),
  );
}

function files(conversion: Conversion, key?: string): string[] {
  return (containerOf(conversion, key).Configs ?? [])
    .map(({ File }) => `${short(File?.Name ?? '')}${(File?.Mode ?? 0) & DIRECTORY_BIT ? '/' : ''}`)
    .sort();
}

test('a writable directory is a seeded volume, with its empty directories', () => {
  const result = deploy(WRITER, { tree: { 'data/a': 'a', 'data/pg/.gitkeep': '' } });
  assert.deepEqual(mounts(result), ['data /data']);
  assert.deepEqual(files(result), ['data/', 'data/a', 'data/pg/']);
  const { Labels, NoCopy } = containerOf(result).Mounts?.[0]?.VolumeOptions ?? {};
  assert.deepEqual([Labels?.[SEED_LABEL], NoCopy], ['./data', true]);
});

test('a directory keeps its volume when it gains files, loses them or becomes read-only', () => {
  const empty = { tree: { 'data/.gitkeep': '' } };
  const filled = deploy(WRITER, { tree: { 'data/README': 'x' } }, deploy(WRITER, empty));
  const states = [filled, deploy(WRITER, empty, filled), deploy(WRITER, { tree: {} }, filled)];
  assert.deepEqual(
    states.map((one) => files(one)),
    [['data/', 'data/README'], ['data/'], []],
  );
  for (const state of states) assert.deepEqual(mounts(state), ['data /data']);
  assert.deepEqual(mounts(deploy({ web: ['./data:/data:ro'] }, {}, filled)), ['data /data ro']);
});

test('removing :ro gives the directory a volume', () => {
  assert.deepEqual(mounts(deploy(WRITER, {}, deploy({ web: ['./data:/data:ro'] }))), [
    'data /data',
  ]);
});

test("readers of the directory, of a part and of its parent see the writer's volume", () => {
  const readers = {
    same: ['./data:/x:ro', './data:/y:ro'],
    part: ['./data/sub/b:/b:ro'],
    all: ['.:/all:ro'],
  };
  const result = deploy({ ...WRITER, ...readers });
  assert.deepEqual(mounts(result, 'same'), ['data /x ro', 'data /y ro']);
  assert.deepEqual(files(result, 'same'), files(result));
  assert.deepEqual(mounts(result, 'part'), ['data sub/b /b ro']);
  assert.deepEqual(files(result, 'part'), ['data/', 'data/sub/', 'data/sub/b']);
  assert.deepEqual(mounts(result, 'all'), ['tmpfs /all', 'data /all/data ro']);
});

test('nested directories keep their data when either bind comes or goes', () => {
  const both = deploy(NESTED, {}, deploy({ db: NESTED.db }));
  assert.deepEqual(both.spec, deploy(NESTED).spec);
  assert.deepEqual(mounts(both), ['data /data', 'data-sub /data/sub']);
  assert.deepEqual(mounts(both, 'db'), ['data-sub /db']);
  assert.deepEqual(mounts(deploy(WRITER, {}, both)), mounts(both));
  const outer = deploy(WRITER);
  assert.deepEqual(mounts(deploy(NESTED, {}, outer), 'db'), ['data sub /db']);
  assert.deepEqual(mounts(deploy({ db: NESTED.db }, {}, outer), 'db'), ['data sub /db']);
  const volumes = new Set([containerOf(outer).Mounts?.[0]?.Source ?? '']);
  assert.deepEqual(mounts(deploy(NESTED, { volumes }), 'db'), ['data sub /db']);
});

test('files below a deeper mount are seeded only if another service sees them', () => {
  const web = ['./data:/data', '/data/sub'];
  assert.deepEqual(files(deploy({ web })), ['data/', 'data/a', 'data/sub/']);
  assert.deepEqual(files(deploy({ web, other: WRITER.web })), files(deploy(WRITER)));
});

test('an empty writable file is kept in a volume', () => {
  const services = { web: ['./acme.json:/acme.json'] };
  const empty = { tree: { 'acme.json': '' } };
  const first = deploy(services, empty);
  assert.deepEqual(mounts(first), ['acme-json acme.json /acme.json']);
  assert.deepEqual(mounts(deploy(services, { tree: { 'acme.json': '{}' } }, first)), mounts(first));
  assert.throws(() => deploy(services, {}, first), /acme\.json does not exist/);
  assert.throws(() => deploy(services, { ...empty, hasOlderNodes: true }), /empty and writable/);
});

test('a directory that outgrows the limits never loses its volume', () => {
  const large = { tree: { 'data/db': 'x'.repeat(3_000_000) } };
  const empty = deploy(WRITER, { tree: {} });
  const grown = deploy(WRITER, large, empty);
  assert.deepEqual(grown.spec, empty.spec);
  assert.match(`${grown.warnings}`, /no files are copied: data\/db.*over the limit/);
  assert.throws(() => deploy(WRITER, large, deploy(WRITER)), /over the limit.*name: app_data-/);
});

test('a deploy by another user changes nothing', () => {
  const own = memoryFiles(tree);
  const stat: FileAccess['stat'] = (path) => {
    const info = own.stat(path);
    return info && { ...info, uid: 501 };
  };
  const first = deploy(WRITER);
  assert.deepEqual(deploy(WRITER, { files: { ...own, stat } }, first).spec, first.spec);
});

test("an empty directory's owner is seeded, unless that would replace tasks", () => {
  const own = memoryFiles({ 'data/.gitkeep': '' });
  const stat: FileAccess['stat'] = (path) => {
    const info = own.stat(path);
    return info && { ...info, uid: 991 };
  };
  const setup = { files: { ...own, stat } };
  const first = deploy(WRITER, setup);
  assert.deepEqual(files(first), ['data/']);
  assert.equal(containerOf(first).Mounts?.[0]?.VolumeOptions?.NoCopy, undefined);
  assert.deepEqual(deploy(WRITER, { tree: {} }, first).spec, first.spec);
  const old = deploy(WRITER, { tree: {} });
  assert.deepEqual(deploy(WRITER, setup, old).spec, old.spec);
  assert.deepEqual(
    deploy(WRITER, { ...setup, replaced: new Set(['app_web']) }, old).spec,
    first.spec,
  );
});

test('the forms for older nodes stay until the tasks are replaced', () => {
  const services = {
    ...WRITER,
    reader: ['./data:/data:ro'],
    db: ['./data/db:/db', './logs:/logs'],
  };
  const setup = { tree: { ...tree, 'logs/.gitkeep': '', 'logs/old/.gitkeep': '' } };
  const old = deploy(services, { ...setup, hasOlderNodes: true });
  assert.deepEqual([mounts(old), files(old)], [['tmpfs /data'], ['/data/a', '/data/sub/b']]);
  const unchanged = deploy(services, setup, old);
  assert.deepEqual(unchanged.spec, old.spec);
  assert.deepEqual([...unchanged.deferred], ['app_reader', 'app_web']);
  const replaced = deploy(services, { ...setup, replaced: new Set(['app_web']) }, old);
  assert.deepEqual(mounts(replaced), ['data /data', 'data-db /data/db']);
  assert.deepEqual(
    deploy(services, { ...setup, hasOlderNodes: true }, replaced).spec,
    replaced.spec,
  );
});

test('a deferred volume needs a restart in the plan, and a plan that the managers accept', async () => {
  const first = deploy(WRITER, {}, deploy(WRITER, { hasOlderNodes: true }));
  const run = (Restarts: boolean, refusal?: Error) =>
    withDeferredVolumes(
      first,
      (replaced) => deploy(WRITER, { replaced }, first),
      async (spec): Promise<StackPlan> => {
        if (refusal && spec !== first.spec) throw refusal;
        const change = { Kind: 'service', Name: 'app_web', Action: 'update', Restarts } as const;
        return { BaseRevision: 1, Revision: 1, Changes: [change], Warnings: [] };
      },
    );
  assert.deepEqual(mounts(await run(false)), ['tmpfs /data']);
  assert.deepEqual(mounts(await run(true)), ['data /data']);
  const refused = await run(true, new ApiError(400, 'no node fits'));
  assert.deepEqual(mounts(refused), ['tmpfs /data']);
  assert.match(`${refused.warnings}`, /cannot become volumes: .*no node fits/);
});

test('a service of an inactive profile does not turn copies into a volume', () => {
  const yaml = `services:
  web: { image: a, volumes: ["./data:/data:ro"] }
  shell: { image: a, profiles: [debug], volumes: [".:/project"] }`;
  assert.deepEqual(mounts(convert(yaml, { tree })), ['tmpfs /data']);
});

test("a bind of what the outer directory's seed omits gets copies", () => {
  const own = memoryFiles({ ...tree, 'data/.git/HEAD': 'x' });
  const stat: FileAccess['stat'] = (path) => {
    const info = own.stat(path);
    return info && { ...info, realPath: path.replace('/app/data/sub', '/elsewhere') };
  };
  const reader = ['./data/sub:/link:ro', './data/.git:/git:ro'];
  const result = deploy({ ...WRITER, reader }, { files: { ...own, stat } });
  assert.deepEqual(files(result, 'reader'), ['/git/HEAD', '/link/b']);
  assert.deepEqual(files(result), ['data/', 'data/a']);
});
