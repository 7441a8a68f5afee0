// @covers netdriver/proxy
// @needs haproxy

import assert from 'node:assert/strict';
import { existsSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { PINNED } from '../../support/tools.ts';
import { describeBehaviour } from '../../unit/netdriver/proxy/config/behaviour.ts';
import { CLIENT_ADDRESS, converges, image, inUrl, Lab, lines, noLab } from '../lab.ts';

const HAPROXY_3 = `${PINNED}/haproxy`;
const ROUTES = [
  'shop.test:8000,sticky,hsts,max-body=100m',
  'shop.test/small:8000,max-body=1k',
  'shop.test/test.Echo:9000,protocol=grpc,max-body=10m',
  'plain.test:9000,protocol=grpc,tls=off',
];

const program = (name: string): string =>
  fileURLToPath(new URL(`../route-clients/${name}-main.ts`, import.meta.url));

describeBehaviour(HAPROXY_3);

describe('real clients', { skip: noLab }, () => {
  let lab: Lab;
  let root: string;

  async function client(...command: string[]): Promise<string> {
    const { code, stdout, stderr } = await lab.client(...command);
    assert.equal(code, 0, stderr);
    return stdout;
  }

  const run = (name: string, ...args: string[]) =>
    client('node', '--import', 'tsx', program(name), ...args);
  const curl = (address: string, ...args: string[]) =>
    client(
      'curl',
      '-fsSL',
      '--noproxy',
      '*',
      '--cacert',
      root,
      '--connect-to',
      `::${address}:`,
      ...args,
    );

  /** The task is this machine's Node.js, mounted into busybox. */
  async function createService(): Promise<void> {
    const outfile = lab.file(lab.manager, 'task.cjs');
    await build({ entryPoints: [program('task')], bundle: true, platform: 'node', outfile });
    const libraries = ['/lib', '/lib64', '/usr/lib', '/usr/share'].filter(existsSync);
    const mounts = [...libraries, process.execPath, outfile].map(
      (path) => `--mount=type=bind,readonly,src=${realpathSync(path)},dst=${path}`,
    );
    const flags = [
      '-d',
      '--name=shop',
      '--init',
      ...mounts,
      ...ROUTES.map((route) => `--route=${route}`),
    ];
    await lab.swarmctl(
      lab.manager,
      'service',
      'create',
      ...flags,
      image('busybox'),
      process.execPath,
      outfile,
    );
  }

  before(async () => {
    lab = await Lab.up({ managers: 1, workers: 1 });
    symlinkSync(HAPROXY_3, lab.file(lab.hosts[1] ?? '', 'bin/haproxy'));
    await createService();
    root = lab.file(lab.manager, 'root.pem');
    writeFileSync(root, await converges(() => lab.swarmctl(lab.manager, 'cert', 'root')));
    for (const host of lab.hosts) {
      await converges(() => curl(inUrl(lab.address(host)), 'https://shop.test'));
      const processes = await lab.exec(host, 'ps', '-eww', '-o', 'args');
      assert.equal(processes.includes(PINNED), host !== lab.manager, processes);
    }
  });
  after(() => lab?.down());

  for (const [index, haproxy] of ['the installed HAProxy', 'HAProxy 3.0'].entries()) {
    const address = (): string => inUrl(lab.address(lab.hosts[index] ?? ''));

    it(`curl follows the redirect and uploads through ${haproxy}`, async () => {
      const file = lab.file(lab.manager, 'upload');
      writeFileSync(file, Buffer.alloc(10e6));
      assert.equal(
        await curl(address(), '-d', 'abc', 'http://Shop.Test./a?b'),
        `POST /a?b 3 ${CLIENT_ADDRESS}`,
      );
      for (const version of ['1.1', '2']) {
        const tooLarge = curl(address(), `--http${version}`, '-T', file, 'https://shop.test/small');
        await assert.rejects(tooLarge, /returned error: 413/);
        const reply = await curl(
          address(),
          `--http${version}`,
          '-T',
          file,
          '-w',
          ' %{http_version}',
          'https://shop.test/a',
        );
        assert.equal(reply, `PUT /a 10000000 ${CLIENT_ADDRESS} ${version}`);
      }
    });

    it(`Chromium loads a page, events and a WebSocket through ${haproxy}`, async () => {
      const [seen = ''] = lines(await run('browser', address(), 'http://shop.test/a?b', root));
      assert.deepEqual(JSON.parse(seen), {
        url: 'https://shop.test/a?b',
        protocol: 'h2',
        event: 'tick',
        echoed: 200_000,
        upload: `POST /upload 5000000 ${CLIENT_ADDRESS}`,
        cookies: ['swarm_task'],
      });
    });

    it(`grpc-js streams with and without TLS through ${haproxy}`, async () => {
      const expected = ['echoed 1', 'echoed 1000000', 'status 0', '5 NOT_FOUND: no such order'];
      for (const args of [
        [`${address()}:443`, 'shop.test', root],
        [`${address()}:80`, 'plain.test'],
      ]) {
        assert.deepEqual(lines(await run('grpc', ...args)), expected);
      }
    });
  }
});
