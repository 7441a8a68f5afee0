// @covers swarmctl/base/platform swarmctl/client packaging/client
// @needs wine

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { buildClientPackage } from '../../../packaging/client/package.ts';
import { programPath } from '../../support/tools.ts';
import { Wine, type WineOptions } from '../../support/wine.ts';
import { converges, image, inUrl, Lab, mustSucceed, noLab, REGISTRY } from '../lab.ts';

/** The client package, installed by npm and run by Node.js for Windows, under Wine. */
const skip = noLab;
const PROJECT = 'C:\\Projets d’été\\shop';
const PROFILE = 'C:\\users\\root';
const PROGRAM = 'C:\\bin\\node_modules\\swarm-ts-client\\lib\\swarmctl.cjs';
let lab: Lab;
let wine: Wine;

const crlf = (text: string) => text.replaceAll('\n', '\r\n');
const utf16 = (text: string) => Buffer.from(`\uFEFF${crlf(text)}`, 'utf16le');
const write = (name: string, content: string | Buffer) =>
  wine.write(`${PROJECT}\\${name}`, content);
const onNode = (line: string) => lab.swarmctl(lab.manager, ...line.split(' '));
const web = () => onNode('ps -q --filter name=shop_web');
const inWeb = async (script: string) =>
  lab.swarmctl(lab.manager, 'exec', await web(), 'sh', '-c', script);

function attempt(line: string, options?: WineOptions) {
  return wine.run(['node', '--', PROGRAM, ...line.split(' ')], { cwd: PROJECT, ...options });
}

async function swarmctl(line: string, options?: WineOptions): Promise<string> {
  return mustSucceed(await attempt(line, options), [line]);
}

async function failure(line: string): Promise<string> {
  const { code, stderr } = await attempt(line);
  assert.notEqual(code, 0, line);
  return stderr;
}

async function bytesReceived(): Promise<number> {
  const links = await lab.exec(lab.manager, 'ip', '-j', '-s', 'link', 'show', 'eth0');
  return JSON.parse(links)[0].stats64.rx.bytes;
}

const COMPOSE = String.raw`
services:
  web:
    build:
      context: .\app
      dockerfile: docker\Dockerfile
      additional_contexts: [shared=D:\shared]
      secrets: [key]
    init: true
    ports: ["$port:80"]
    env_file: env\web.env
    secrets: [token]
    volumes:
      - ./conf:/conf:ro
      - .\data:/var/data
      - ~/motd:/etc/motd:ro
      - D:\shared:/shared:ro
      - \\nas\d\shared:/unc:ro
      - $PWD/conf/sites:/sites:ro
    deploy:
      update_config: {monitor: 100ms}
secrets:
  token: {file: D:/token.txt}
  key: {file: app\bin\key}
`;
const DOCKERFILE = `FROM ${image('busybox')}
COPY . /app
COPY --from=shared a/b /built
RUN --mount=type=secret,id=key /app/bin/build.sh && \\
    cat /run/secrets/key >>/built
CMD ["httpd", "-f", "-h", "/app/site"]
`;

before(async () => {
  if (skip) return;
  process.env['SWARMD_FLAGS'] = '--user-api-addr :2378';
  lab = await Lab.up({ workers: 0 });
  wine = new Wine(lab);
  await wine.boot();
  write('compose.yaml', `\uFEFF${crlf(COMPOSE)}`);
  write('.env', utf16('PORT=8000\n'));
  write('env/web.env', crlf('GREETING=grüß dich\n'));
  write('conf/sites/é.conf', crlf('listen 80\n'));
  write('data/seed/rows', 'seeded');
  write('app/docker/Dockerfile', crlf(DOCKERFILE));
  write('app/.dockerignore', crlf('bin\\obj\ndocker\\\n'));
  write('app/bin/build.sh', '#!/bin/sh\ncp /app/site/version /app/site/index.html\n');
  write('app/bin/obj/ignored', '');
  write('app/bin/key', 'key');
  write('app/site/version', 'one');
  write('app/site/video', randomBytes(8 << 20));
  wine.write(`${PROFILE}\\motd`, 'home');
  wine.write('D:\\shared\\a\\b', 'drive');
  wine.write('D:\\token.txt', 'token');
});
after(async () => {
  wine?.remove();
  await lab?.down();
});

test('npm installs the package offline, without a warning, and its shim runs', {
  skip,
}, async () => {
  const tarball = await buildClientPackage(process.cwd(), wine.directory);
  const npm = ['node', `Z:${programPath('npm')}`, '--offline', '--no-update-notifier'];
  const installed = await wine.run([...npm, 'install', '-g', `Z:${tarball}`]);
  assert.deepEqual([installed.code, installed.stderr], [0, '']);
  // Wine's cmd stops at the `goto` with which npm's shims suppress the prompt after Ctrl-C.
  const shim = 'C:\\bin\\swarmctl.cmd';
  wine.write(shim, wine.read(shim).replace(/^endLocal & goto .*?& /m, ''));
  const { stdout, stderr } = await wine.run(['cmd', '/c', 'swarmctl', 'version']);
  assert.match(stdout, /OS\/Arch: +windows\/amd64/);
  assert.match(stderr, /^No cluster is selected.*cluster create.*context use/);
  assert.notDeepEqual(readdirSync(wine.path(`${PROFILE}\\AppData\\Local\\swarm`)), []);
});

test('a context with a client certificate is imported and used', { skip }, async () => {
  assert.match(await failure('-H npipe:////./pipe/none node ls'), /Docker Desktop.*context use/);
  const endpoint = `${inUrl(lab.address(lab.manager))}:2378`;
  await onNode(
    `user create dana --role admin --endpoint ${endpoint} -o ${wine.path('D:\\dana.tar')}`,
  );
  await swarmctl('context import lab D:\\dana.tar');
  await swarmctl('context use lab');
  assert.match(await swarmctl('context ls'), /^lab \*/m);
  assert.match(await swarmctl('whoami'), /dana/);
});

test('a project with a build, relative binds and CRLF files is deployed', { skip }, async () => {
  await swarmctl('stack deploy');
  assert.equal(await lab.http(lab.manager, 8000), 'one');
  const files =
    '/conf/sites/é.conf /sites/é.conf /var/data/seed/rows /etc/motd /shared/a/b /unc/a/b /run/secrets/token';
  assert.equal(
    await inWeb(`cat ${files} /built && echo "[$GREETING]"`),
    'listen 80\r\nlisten 80\r\nseededhomedrivedrivetokendrivekey[grüß dich]',
  );
  assert.equal(await inWeb('ls /app/bin'), 'build.sh');
  const modes = 'stat -c %a:%u /app/site /app/site/version /var/data/seed /conf/sites/é.conf';
  assert.equal(await inWeb(`${modes} | sort -u`), '755:0');
  assert.match(await swarmctl('stack deploy'), /has no changes/);
});

test('a second deploy sends only the change, and keeps written data', { skip }, async () => {
  await inWeb('echo kept >/var/data/written');
  write('app/site/version', 'two');
  const before = await bytesReceived();
  await swarmctl('stack deploy');
  const sent = (await bytesReceived()) - before;
  assert.equal(await lab.http(lab.manager, 8000), 'two');
  await converges(async () => assert.equal(await inWeb('cat /var/data/written'), 'kept'));
  assert.ok(sent < 2 << 20, `${sent} bytes`);
});

test('COMPOSE_FILE and include take Windows paths; a CRLF script is named', { skip }, async () => {
  wine.write('D:\\more.yaml', utf16('include: [D:\\job\\compose.yaml]\n'));
  wine.write('D:\\job\\compose.yaml', 'services: {job: {build: .}}');
  wine.write('D:\\job\\Dockerfile', `FROM ${image('busybox')}\nCOPY job.sh /\nCMD ["/job.sh"]`);
  wine.write('D:\\job\\job.sh', crlf('#!/bin/sh\ntrue\n'));
  const env = { Compose_File: 'compose.yaml;D:\\more.yaml' };
  const { stdout, stderr } = await attempt('stack deploy --dry-run', { env });
  assert.match(stdout, /Would build job/, stderr);
  assert.match(stderr, /D:\/job\/job\.sh has CRLF line ends/);
});

test('cp takes drive letters and backslashes; -v and --mount explain why not', {
  skip,
}, async () => {
  const id = await web();
  await swarmctl(`cp D:\\shared\\. ${id}:/app`);
  assert.equal(await inWeb('stat -c %a /app/a /app/a/b; cat /app/a/b'), '755\n755\ndrive');
  await swarmctl('stack cp web:/conf D:\\');
  assert.equal(wine.read('D:\\conf\\sites\\é.conf'), 'listen 80\r\n');
  for (const flag of [
    '-v D:\\shared:/a:ro',
    '-v .\\conf:/a',
    '--mount type=bind,src=D:/a,dst=/a',
  ]) {
    assert.match(await failure(`run ${flag} ${image('busybox')}`), /takes a path on the node/);
  }
});

test('cp writes what Windows can hold, and fails with a list of the rest', { skip }, async () => {
  const names = "README Readme 'back\\slash' 12:00 nul.txt dot. aux/inner plain";
  await inWeb(
    `mkdir -p /odd/aux; cd /odd; for n in ${names}; do echo -n $n >$n; done; ln -s /etc link`,
  );
  const stderr = await failure(`cp ${await web()}:/odd D:\\odd`);
  assert.deepEqual(readdirSync(wine.path('D:\\odd')).sort(), ['README', 'plain']);
  assert.equal(wine.read('D:\\odd\\README'), 'README');
  assert.equal(stderr.match(/^ {2}"odd\//gm)?.length, 7, stderr);
});

test('exec passes on input and the exit code; a backup is written', { skip }, async () => {
  const stdin = 'echo hello; exit 3';
  const { code, stdout } = await attempt('stack exec web sh', { stdin });
  assert.deepEqual([code, stdout], [3, 'hello']);
  await swarmctl('swarm backup -o D:\\swarm.backup');
  assert.ok(existsSync(wine.path('D:\\swarm.backup')));
});

test('a credential helper may be a batch file', { skip }, async () => {
  wine.write('C:\\bin\\docker-credential-batch.cmd', crlf('@echo %1>D:\\action\n'));
  wine.write('D:\\config\\config.json', utf16('{"credsStore": "batch"}\n'));
  await swarmctl(`--config D:\\config logout ${REGISTRY}`);
  assert.equal(wine.read('D:\\action').trim(), 'erase');
});
