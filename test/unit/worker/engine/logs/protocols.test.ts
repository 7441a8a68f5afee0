import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { gunzipSync, inflateSync } from 'node:zlib';
import { decodeMulti, type ExtData, encode } from '@msgpack/msgpack';
import { eventually } from '../../../../support/eventually.ts';
import { LOOPBACK } from '../../../../support/loopback.ts';
import { streamCollector, udpCollector, unixgramCollector } from './collectors.ts';
import { ID, LogNode, numbered } from './fixture.ts';

const STAMP = '[A-Z][a-z]{2} [ \\d]\\d \\d\\d:\\d\\d:\\d\\d';

describe('the syslog log driver', () => {
  for (const [format, header] of [
    ['', `${STAMP} c0ffee111111\\[\\d+\\]:`],
    ['rfc3164', `${STAMP} ${hostname()} c0ffee111111\\[\\d+\\]:`],
    ['rfc5424', `1 [\\dT:-]{19}Z ${hostname()} c0ffee111111 \\d+ c0ffee111111 -`],
    ['rfc5424micro', `1 [\\dT:-]{19}\\.\\d{6}Z ${hostname()} c0ffee111111 \\d+ c0ffee111111 -`],
  ] as const) {
    it(`sends the format '${format}' over UDP`, async (t) => {
      const node = new LogNode(t);
      const { address, datagrams } = await udpCollector(t);
      const options = { 'syslog-format': format, 'syslog-facility': 'local1' };
      await node.run('syslog', { 'syslog-address': `udp://${address}`, ...options });
      await node.print('\nfailed\n', 'stderr');
      await eventually(() => assert.match(datagrams.join(), RegExp(`^<139>${header} failed\n$`)));
    });
  }

  it('waits while the queue of a Unix datagram socket is full', async (t) => {
    const node = new LogNode(t);
    const received = unixgramCollector(t, join(node.dir, 'log'));
    await node.run('syslog', { 'syslog-address': `unixgram://${node.dir}/log` });
    await node.print(numbered(1, 40));
    await eventually(() => assert.equal(received().join('').replace(/.*: /g, ''), numbered(1, 40)));
  });

  it('verifies the collector over TLS, presents its certificate and counts octets', async (t) => {
    const [node, untrusting] = [new LogNode(t), new LogNode(t)];
    const [certFile, keyFile] = [join(node.dir, 'cert'), join(node.dir, 'key')];
    const request = `req -x509 -newkey ed25519 -nodes -subj /CN=logs -addext subjectAltName=IP:${LOOPBACK}`;
    execFileSync('openssl', [...request.split(' '), '-out', certFile, '-keyout', keyFile], {
      stdio: 'ignore',
    });
    const [cert, key] = [readFileSync(certFile), readFileSync(keyFile)];
    const collector = await streamCollector(t, { tls: { cert, key, ca: cert, requestCert: true } });
    const options = {
      'syslog-address': `tcp+tls://${collector.address}`,
      'syslog-format': 'rfc5424',
      'syslog-tls-cert': certFile,
      'syslog-tls-key': keyFile,
    };
    await untrusting.run('syslog', { ...options, 'syslog-tls-skip-verify': 'false' });
    await untrusting.print('withheld until trusted\n');
    await eventually(() => assert.match(untrusting.logs.warnings().join(), /self.signed/));
    await node.run('syslog', { ...options, 'syslog-tls-ca-cert': certFile });
    await node.print('grün\n');
    await eventually(() => assert.match(String(collector.bytes()), /^\d+ <30>1 .* - grün\n$/));
    const [length = ''] = String(collector.bytes()).split(' ');
    assert.equal(collector.bytes().length, length.length + 1 + Number(length));
    const { env } = process;
    process.env = { ...env, SSL_CERT_FILE: certFile };
    t.after(() => {
      process.env = env;
    });
    await eventually(() => assert.match(String(collector.bytes()), /withheld/));
  });
});

describe('the journald log driver', () => {
  it('sends Docker’s fields, once the socket exists', async (t) => {
    const node = new LogNode(t);
    await node.run('journald', { 'labels-regex': '^com', env: 'NOTE', tag: '{{.ImageName}}' });
    await node.print('failed\n', 'stderr');
    await eventually(() => assert.match(node.logs.warnings().join(), /journald.*ENOENT/));
    const received = unixgramCollector(t, node.journalSocket);
    await eventually(() => assert.equal(received().length, 1));
    const entry = `\n${received()[0]}`;
    for (const field of [
      ...['MESSAGE=failed', 'PRIORITY=3', 'CONTAINER_ID=c0ffee111111', `CONTAINER_ID_FULL=${ID}`],
      ...['CONTAINER_NAME=web', 'CONTAINER_TAG=app:1', 'SYSLOG_IDENTIFIER=app:1'],
      ...['IMAGE_NAME=app:1', 'COM_EXAMPLE_TEAM=blue', 'NOTE\n\x03\0\0\0\0\0\0\0a\nb'],
    ]) {
      assert.ok(entry.includes(`\n${field}\n`), field);
    }
    assert.doesNotMatch(entry, /SECRET/);
  });
});

describe('the gelf log driver', () => {
  it('sends null-terminated JSON over TCP', async (t) => {
    const node = new LogNode(t);
    const collector = await streamCollector(t);
    await node.run('gelf', { 'gelf-address': `tcp://${collector.address}`, env: 'STAGE' });
    await node.print('hello\n');
    await eventually(() => assert.equal(collector.bytes().at(-1), 0));
    const { timestamp, ...message } = JSON.parse(String(collector.bytes().subarray(0, -1)));
    assert.ok(timestamp > 1e9 && timestamp < 1e10);
    assert.deepEqual(message, {
      version: '1.1',
      host: hostname(),
      short_message: 'hello',
      level: 6,
      _container_id: ID,
      _container_name: 'web',
      _image_id: 'sha256:abc',
      _image_name: 'app:1',
      _command: 'serve -v',
      _tag: 'c0ffee111111',
      _created: '1970-01-01T00:00:00.000Z',
      _STAGE: 'prod',
    });
  });

  const unpackers = { gzip: gunzipSync, zlib: inflateSync, none: (data: Buffer) => data };
  for (const [type, unpack] of Object.entries(unpackers)) {
    it(`chunks a large message over UDP, with compression ${type}`, async (t) => {
      const node = new LogNode(t);
      const { address, datagrams } = await udpCollector(t);
      await node.run('gelf', { 'gelf-address': `udp://${address}`, 'gelf-compression-type': type });
      const text = randomBytes(6000).toString('base64');
      await node.print(`${text}\n`);
      await eventually(() => assert.equal(datagrams.length, datagrams[0]?.[11]));
      for (const [index, chunk] of datagrams.entries()) {
        assert.deepEqual([chunk.readUInt16BE(), chunk[10]], [0x1e0f, index]);
        assert.deepEqual(chunk.subarray(2, 10), datagrams[0]?.subarray(2, 10));
        assert.ok(chunk.length <= 1420);
      }
      const payload = Buffer.concat(datagrams.map((chunk) => chunk.subarray(12)));
      assert.equal(JSON.parse(String(unpack(payload))).short_message, text);
    });
  }
});

describe('the fluentd log driver', () => {
  type Event = [string, number | ExtData, Record<string, string>, { chunk?: string }];
  const events = (bytes: Buffer) => [...decodeMulti(bytes)] as Event[];

  it('sends Docker’s record, and marks the pieces of a long line', async (t) => {
    const node = new LogNode(t);
    const collector = await streamCollector(t);
    const tag = 'app.{{index .ContainerLabels "com.example.team"}}';
    await node.run('fluentd', { 'fluentd-address': collector.address, tag, 'env-regex': '^ST' });
    await node.print(`hello\n${'x'.repeat(20_000)}\n`);
    await eventually(() => assert.equal(events(collector.bytes()).length, 3));
    const [first, ...pieces] = events(collector.bytes());
    assert.equal(first?.[0], 'app.blue');
    assert.ok(Number.isInteger(first?.[1]));
    const record = { container_id: ID, container_name: '/web', source: 'stdout', log: 'hello' };
    assert.deepEqual(first?.[2], { ...record, STAGE: 'prod' });
    const marks = pieces.map(
      ([, , piece]) => `${piece['partial_ordinal']} ${piece['partial_last']}`,
    );
    assert.deepEqual(marks, ['1 false', '2 true']);
    assert.equal(pieces[0]?.[2]['partial_id'], pieces[1]?.[2]['partial_id']);
  });

  it('sends a line again until it is acknowledged', async (t) => {
    const node = new LogNode(t);
    const path = join(node.dir, 'fluentd');
    const collector = await streamCollector(t, {
      path,
      onSocket: (socket) =>
        socket.on('data', (data) => {
          if (collector.sockets.length === 1) socket.destroy();
          else socket.write(encode({ ack: events(data)[0]?.[3].chunk }));
        }),
    });
    const options = { 'fluentd-request-ack': 'true', 'fluentd-sub-second-precision': 'true' };
    await node.run('fluentd', { 'fluentd-address': `unix://${path}`, ...options });
    await node.print('1\n');
    await eventually(() => assert.equal(events(collector.bytes()).length, 2));
    await node.print('2\n');
    const logs = () => events(collector.bytes()).map(([, , { log }]) => log);
    await eventually(() => assert.deepEqual(logs(), ['1', '1', '2']));
    const time = events(collector.bytes())[0]?.[1] as ExtData;
    assert.deepEqual([time.type, time.data.length], [0, 8]);
  });
});
