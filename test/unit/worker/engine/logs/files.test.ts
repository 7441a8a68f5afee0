import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  constants,
  openSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { ID, LogNode, numbered } from './fixture.ts';

const FILE = `${ID}-json.log`;
const records = (text: Buffer) =>
  text
    .toString()
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));

describe('the json-file log driver', () => {
  it('writes Docker’s format at LogPath', async (t) => {
    const node = new LogNode(t);
    await node.run('json-file', { env: 'STAGE', tag: '{{.Name}}' });
    await node.print('a "b"\n', 'stderr');
    assert.equal(node.logs.pathOf(node.record), join(node.containerDir, FILE));
    assert.match(
      readFileSync(node.logs.pathOf(node.record), 'utf8'),
      /^\{"log":"a \\"b\\"\\n","stream":"stderr","attrs":\{"STAGE":"prod","tag":"web"\},"time":"[\dT:-]{19}\.\d{9}Z"\}\n$/,
    );
  });

  it('keeps invalid UTF-8, and splits long lines between characters', async (t) => {
    const node = new LogNode(t);
    await node.run('');
    const long = `${'€'.repeat(9000)}\n`;
    await node.print(long);
    const pieces = records(readFileSync(join(node.containerDir, FILE))).map(({ log }) => log);
    assert.equal(pieces.length, 2);
    assert.equal(pieces.join(''), long);
    await node.print(Buffer.of(0xff, 0, 0xc3, 10));
    assert.deepEqual(await node.read({ tail: 1 }), Buffer.of(0xff, 0, 0xc3, 10));
  });

  it('reads the files of release 0.1.0 first, and expires them first', async (t) => {
    const node = new LogNode(t);
    const former = join(node.containerDir, 'container.log');
    writeFileSync(`${former}.1`, '2025-01-01T00:00:00.000000000Z stdout F 1\n');
    writeFileSync(former, '2025-01-01T00:00:01.000000000Z stderr F 2\n');
    await node.run('', { 'max-size': '1.5k', 'max-file': '3' });
    await node.print('3\n');
    assert.equal(String(await node.read()), '1\n2\n3\n');
    assert.equal(String(await node.read({ tail: 2 })), '2\n3\n');
    await node.print(numbered(4, 35));
    assert.equal(String(await node.read()), numbered(2, 35));
    await node.print(numbered(36, 200));
    assert.deepEqual(readdirSync(node.containerDir).sort(), [
      '.truncated',
      FILE,
      `${FILE}.1`,
      `${FILE}.2`,
    ]);
    assert.ok(statSync(join(node.containerDir, `${FILE}.1`)).size < 1536 + 100);
  });

  it('compresses rotated files, and reads them', async (t) => {
    const node = new LogNode(t);
    const log = await node.run('', { 'max-size': '10k', 'max-file': '4', compress: 'true' });
    await node.print(numbered(1, 1000));
    await log.close();
    const names = ['', '.1.gz', '.2.gz', '.3.gz'].map((suffix) => FILE + suffix);
    assert.deepEqual(readdirSync(node.containerDir).sort(), ['.truncated', ...names]);
    const [oldest] = records(gunzipSync(readFileSync(join(node.containerDir, `${FILE}.3.gz`))));
    assert.equal(String(await node.read()), numbered(Number(oldest.log), 1000));
    assert.equal(String(await node.read({ tail: 300 })), numbered(701, 1000));
    writeFileSync(join(node.containerDir, `${FILE}.3.gz`), 'damaged');
    assert.ok(String(await node.read()).endsWith(numbered(800, 1000)));
  });

  it('in non-blocking mode drops and counts lines while the disk is stalled', async (t) => {
    const node = new LogNode(t);
    // A FIFO that is not read blocks writes as a stalled disk does.
    const path = join(node.containerDir, FILE);
    execFileSync('mkfifo', [path]);
    const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    const log = await node.run('', { mode: 'non-blocking', 'max-buffer-size': '64k' });
    assert.equal(log.append('stdout', Buffer.from(numbered(1, 5000))), false);
    node.clock.expire(100);
    const goesOn = log.append('stdout', Buffer.from(numbered(1, 7)));
    new Socket({ fd, readable: true, writable: false }).resume();
    assert.equal(goesOn, true);
    assert.match(node.logs.warnings().join(), /json-file log driver has dropped 7 line/);
  });

  it('counts the lines that a full disk loses', async (t) => {
    const node = new LogNode(t);
    symlinkSync('/dev/full', join(node.containerDir, FILE));
    await node.run('');
    await node.print('a\nb\n');
    assert.equal(node.dropped, 2);
  });
});
