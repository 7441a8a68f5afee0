// @covers worker/runtime/image swarmd/api/routes/images swarmd/cluster-api/images
// @covers swarmctl/stack/builds

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { checkoutOf, noHistory } from '../../compat/checkout.ts';
import { RELEASE_0_4_0 } from '../../compat/releases.ts';
import { converges, image, Lab, lines, noLab, REGISTRY } from '../lab.ts';
import { installOn } from '../upgrade-steps.ts';

const skip = noLab ?? noHistory(RELEASE_0_4_0.commit);
const [MANAGER, WORKER] = ['manager', 'worker-1'];
const FRONT = REGISTRY.replace(/5000$/, '5001');
/** Forwards to the lab's registry, or fails as the last `/mode/NAME` said. */
const FRONT_PROGRAM = `
let mode = 'up';
http.createServer((request, response) => {
  const { url, method, headers } = request;
  if (url.startsWith('/mode/')) return response.end((mode = url.slice(6)), () => mode === 'gone' && process.exit());
  if (mode === 'hangs') return;
  if (mode !== 'up') return response.writeHead(Number(mode), mode === '429' ? { 'retry-after': 20 } : {}).end();
  request.pipe(http.request('http://${REGISTRY}' + url, { method, headers }, (answer) =>
    answer.pipe(response.writeHead(answer.statusCode, answer.headers))));
}).listen(5001);`;
let lab: Lab;
const digests = new Map<string, string>();

const swarmctl = (line: string, host = MANAGER) => lab.swarmctl(host, ...line.split(' '));

async function curl(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await lab.client('curl', '-gfsS', ...args);
  assert.equal(code, 0, stderr);
  return stdout;
}

const setMode = (mode: string) => curl(`http://${FRONT}/mode/${mode}`);

/** Points tags at a version of the image, without the knowledge of any node. */
async function publish(version: string, ...tags: string[]): Promise<void> {
  const type = 'application/vnd.oci.image.manifest.v1+json';
  const url = `http://${REGISTRY}/v2/whoami/manifests`;
  const base = JSON.parse(await curl('-H', `Accept: ${type}`, `${url}/latest`));
  const body = JSON.stringify({ ...base, annotations: { version } });
  for (const tag of tags) {
    const head = await curl('-iXPUT', '-H', `Content-Type: ${type}`, '-d', body, `${url}/${tag}`);
    digests.set(version, /sha256:\w+/.exec(head)?.[0] ?? assert.fail(head));
  }
}

const on = (host: string) => ({
  stop_signal: 'KILL',
  deploy: {
    placement: { constraints: [`node.hostname==${host}`] },
    update_config: { monitor: '100ms' },
  },
});

/** Resolves with the warnings. */
async function deployServices(services: object, ...flags: string[]): Promise<string> {
  const command = ['swarmctl', 'stack', 'deploy', '-c', '-', ...flags, 'app'];
  const { code, stdout, stderr } = await lab.tryExecWith(
    JSON.stringify({ services }),
    MANAGER,
    ...command,
  );
  assert.equal(code, 0, stdout + stderr);
  return stderr;
}

const deploy = (tag: string, host: string, ...flags: string[]) =>
  deployServices({ web: { image: `${FRONT}/whoami:${tag}`, ...on(host) } }, ...flags);
const down = () => swarmctl('stack down app');
const tasks = async () => lines(await swarmctl('stack ps -q app')).sort();

async function assertRuns(version: string, host: string): Promise<void> {
  const [id] = lines(await swarmctl('ps -q --filter name=app_web', host));
  const [{ Config }] = JSON.parse(await swarmctl(`inspect ${id}`, host));
  assert.equal(Config.Image.split('@')[1], digests.get(version));
}

before(async () => {
  if (skip) return;
  process.env['SWARMD_FLAGS'] = `--insecure-registry ${FRONT}`;
  lab = await Lab.up({ managers: 1, workers: 1, checkout: checkoutOf(RELEASE_0_4_0.commit) });
  await lab.client(
    'sh',
    '-c',
    'setsid "$0" -e "$1" </dev/null >/dev/null 2>&1 &',
    process.execPath,
    FRONT_PROGRAM,
  );
  await converges(() => setMode('up'));
});
after(async () => {
  await lab?.client('curl', '-g', `http://${FRONT}/mode/gone`);
  await lab?.down();
});

test('of the versions that 0.4.0 pulled, the later one runs', { skip }, async (t) => {
  t.after(down);
  t.after(() => setMode('up'));
  await publish('old', 'legacy');
  await deploy('legacy', MANAGER);
  await publish('new', 'legacy');
  await deploy('legacy', WORKER);
  await down();
  await setMode('503');
  await installOn(lab, MANAGER);
  // A worker of 0.4.0 does not say when it pulled.
  const caveat = new RegExp(`older than ${digests.get('new')}`);
  await converges(async () => assert.match(await deploy('legacy', MANAGER, '--dry-run'), caveat));
  await installOn(lab, WORKER);
  await converges(() => swarmctl(`--cluster image inspect ${FRONT}/whoami@${digests.get('new')}`));
  await deploy('legacy', MANAGER);
  await assertRuns('new', MANAGER);
});

test('services that share a build start together on one node', { skip }, async (t) => {
  t.after(down);
  await lab.exec(MANAGER, 'mkdir', '-p', '/srv/app');
  const build = {
    context: '/srv/app',
    dockerfile_inline: `FROM ${image('whoami')}\nENV BUILT=yes`,
  };
  const common = { ...on(WORKER), pre_start: [{ command: ['sh', '-c', 'env | grep BUILT'] }] };
  const services = {
    a: { ...common, build },
    b: { ...common, build },
    c: { ...common, build, image: 'shop' },
    d: { ...common, build, image: 'shop' },
    e: { ...common, image: 'shop' },
  };
  await deployServices(services);
  assert.doesNotMatch(await swarmctl('stack ps app'), /Rejected|Failed/);
  const started = await tasks();
  await deployServices(services);
  await deployServices(services, '--service', 'e');
  assert.deepEqual(await tasks(), started);
});

test('an image that arrived under another tag is found, also by other nodes', {
  skip,
}, async () => {
  await publish('1', 'one', 'stable');
  await deploy('one', WORKER);
  await deploy('stable', WORKER);
  await down();
  await setMode('503');
  assert.match(await deploy('stable', MANAGER), /WARNING.*using the digest that nodes have/);
  await assertRuns('1', MANAGER);
  const started = await tasks();
  assert.match(await deploy('stable', MANAGER), /its digest stays/);
  await setMode('up');
  assert.doesNotMatch(await deploy('stable', MANAGER), /WARNING/);
  assert.deepEqual(await tasks(), started);
});

test("the tag's last version runs, whatever the manager has or a spec claims", {
  skip,
}, async () => {
  await setMode('up');
  await publish('2', 'stable');
  await deploy('stable', MANAGER);
  await publish('3', 'stable');
  await deploy('stable', WORKER);
  await down();
  await publish('canary', 'other');
  await swarmctl(`service create --name other ${FRONT}/whoami:stable@${digests.get('canary')}`);
  await lab.verb('restart', MANAGER);
  await converges(() => swarmctl(`--cluster image inspect ${FRONT}/whoami@${digests.get('3')}`));
  await setMode('hangs');
  const warnings = await deploy('stable', MANAGER);
  await assertRuns('3', MANAGER);
  assert.match(warnings, /within 5 s/);
  assert.doesNotMatch(warnings, /older/);
});

test('a version that no node has pulled is named in the warning', { skip }, async () => {
  await setMode('up');
  await publish('4', 'stable');
  await deploy('stable', WORKER, '--dry-run');
  for (const mode of ['429', 'gone']) {
    await down();
    await setMode(mode);
    assert.match(await deploy('stable', WORKER), new RegExp(`older than ${digests.get('4')}`));
    await assertRuns('3', WORKER);
  }
});
