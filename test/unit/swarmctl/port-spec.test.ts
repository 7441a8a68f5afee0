import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseExpose, parseMapping } from '../../../swarmctl/options/container-ports.ts';
import { parsePublish } from '../../../swarmctl/options/publish.ts';

describe('port specifications', () => {
  it('mean the same for containers and services', () => {
    for (const text of ['[fd00::1]:8080:80/UDP', 'fd00::1:8080:80/udp']) {
      assert.deepEqual(parseMapping(text), [
        { port: '80/udp', HostIp: 'fd00::1', HostPort: '8080' },
      ]);
      assert.deepEqual(
        parsePublish(text),
        parsePublish('ip=fd00::1,published=8080,target=80,protocol=udp'),
      );
    }
  });

  it('are refused with the name of the invalid part', () => {
    for (const parse of [parseMapping, parsePublish]) {
      assert.throws(() => parse('70000:80'), /invalid hostPort: 70000/);
      assert.throws(() => parse('80:0'), /invalid containerPort: 0/);
      assert.throws(() => parse('90-80'), /invalid containerPort: 90-80/);
      assert.throws(() => parse('1-2:1-3'), /differ in length/);
      assert.throws(() => parse('53/tcp/udp'), /invalid proto: tcp\/udp/);
    }
    assert.throws(() => parseExpose('80:80'), /use PORT/);
  });

  it('let only a container pick from a published range', () => {
    assert.equal(parseMapping('8000-8009:80')[0]?.HostPort, '8000-8009');
    assert.throws(() => parsePublish('8000-8009:80'), /differ in length/);
  });

  it('accept any spelling of a number in the long form of a service', () => {
    assert.deepEqual(parsePublish('published= 8080,target=0x50'), parsePublish('8080:80'));
  });
});
