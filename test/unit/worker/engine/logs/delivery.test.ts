import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { eventually } from '../../../../support/eventually.ts';
import { freePort, LOOPBACK } from '../../../../support/loopback.ts';
import { streamCollector, udpCollector } from './collectors.ts';
import { LogNode, numbered } from './fixture.ts';

const texts = (lines: string[]) => lines.map((line) => `${line.split(']: ')[1]}\n`).join('');
const warns = (node: LogNode, pattern: RegExp) =>
  eventually(() => assert.match(node.logs.warnings().join('\n'), pattern));
const syslogAt = (port: number, scheme = 'tcp') => ({
  'syslog-address': `${scheme}://${LOOPBACK}:${port}`,
});

describe('log delivery', () => {
  for (const isRunning of [true, false]) {
    it(`resumes after an outage and a daemon restart, for a ${isRunning ? 'running' : 'stopped'} container`, async (t) => {
      const node = new LogNode(t);
      const port = await freePort();
      await node.run('syslog', syslogAt(port));
      await node.print(numbered(1, 300));
      await warns(node, /cannot deliver logs to syslog at tcp:.*ECONNREFUSED.*300 line/);
      assert.equal(String(await node.read()), numbered(1, 300));
      await node.restartDaemon({ isRunning });
      const collector = await streamCollector(t, { port });
      await eventually(() => assert.equal(texts(collector.lines()), numbered(1, 300)));
      await node.restartDaemon({ isRunning: true });
      await node.print('301\n');
      await eventually(() => assert.equal(texts(collector.lines()), numbered(1, 301)));
      assert.deepEqual(node.logs.warnings(), []);
    });
  }

  it('loses nothing when the collector closes the connection or the container restarts', async (t) => {
    const node = new LogNode(t);
    const collector = await streamCollector(t);
    const log = await node.run('syslog', { 'syslog-address': `tcp://${collector.address}` });
    await node.print('1\n');
    await eventually(() => assert.equal(collector.lines().length, 1));
    await new Promise((resolve) => collector.sockets[0]?.end().once('close', resolve));
    await node.print('2\n');
    await log.close();
    await node.start();
    await node.print('3\n');
    await eventually(() => assert.equal(texts(collector.lines()), numbered(1, 3)));
  });

  it('counts exactly the lines that rotation removes during an outage', async (t) => {
    const node = new LogNode(t);
    const port = await freePort();
    const cache = { 'cache-max-size': '10k', 'cache-max-file': '2', 'cache-compress': 'true' };
    await node.run('syslog', { ...syslogAt(port), ...cache });
    await node.print(numbered(1, 2000));
    await warns(node, /syslog log driver has dropped \d+ line.*container web/);
    const collector = await streamCollector(t, { port });
    await eventually(() => assert.ok(texts(collector.lines()).endsWith(numbered(1900, 2000))));
    assert.equal(collector.lines().length + node.dropped, 2000);
  });

  it('does not hold up the container while the collector reads nothing', async (t) => {
    const node = new LogNode(t);
    const path = join(node.dir, 'slow');
    const collector = await streamCollector(t, { path, onSocket: (socket) => socket.pause() });
    await node.run('syslog', { 'syslog-address': `unix://${path}`, 'cache-max-size': '200k' });
    for (let round = 0; round < 40; round++) await node.print(`${'x'.repeat(999)}\n`.repeat(100));
    await node.print('end\n');
    await eventually(() => {
      node.clock.expire(5000);
      assert.match(node.logs.warnings().join(), /it is not reading/);
    });
    for (const socket of collector.sockets) socket.resume();
    await eventually(() => assert.match(collector.lines().at(-1) ?? '', /end$/));
    assert.ok(node.dropped > 0);
    assert.equal(collector.lines().length + node.dropped, 4001);
  });

  it('does not hold up a daemon stop while the collector reads nothing', async (t) => {
    const node = new LogNode(t);
    const path = join(node.dir, 'slow');
    const collector = await streamCollector(t, { path, onSocket: (socket) => socket.pause() });
    await node.run('syslog', { 'syslog-address': `unix://${path}` });
    await node.print(`${'x'.repeat(999)}\n`.repeat(1000));
    await eventually(() => {
      node.clock.expire(5000);
      assert.match(node.logs.warnings().join(), /it is not reading/);
    });
    await node.restartDaemon({ isRunning: false });
    await eventually(() => assert.ok(collector.sockets.length > 1, 'it connects again'));
  });

  it('keeps lines while a UDP port is unreachable', async (t) => {
    const node = new LogNode(t);
    const port = await freePort();
    await node.run('syslog', syslogAt(port, 'udp'));
    await node.print('1\n');
    await warns(node, /ECONNREFUSED/);
    const { datagrams } = await udpCollector(t, port);
    await eventually(() => assert.match(datagrams.join(), /\]: 1\n$/));
  });

  it('goes on for a minute after the container is removed', async (t) => {
    for (const comesBack of [true, false]) {
      const node = new LogNode(t);
      const port = await freePort();
      const log = await node.run('syslog', syslogAt(port));
      await node.print('1\n2\n');
      await log.close();
      await node.logs.release(node.record);
      const collector = comesBack ? await streamCollector(t, { port }) : undefined;
      if (!collector) assert.ok(node.clock.expire(60_000));
      await eventually(() => assert.deepEqual(readdirSync(join(node.dir, 'spools')), []));
      await eventually(() => assert.equal(collector?.lines().length ?? node.dropped, 2));
    }
  });
});
