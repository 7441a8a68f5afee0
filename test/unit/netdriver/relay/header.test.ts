import assert from 'node:assert/strict';
import { test } from 'node:test';
import { proxyHeader } from '../../../../netdriver/relay/header.ts';

const flow = (client: string, asked: string) => ({
  source: { address: client, port: 56_324 },
  destination: { address: asked, port: 443 },
});
const ipv4 = flow('192.0.2.7', '198.51.100.1');
const ipv6 = flow('2001:db8::7', '::1');

test('a header of version 1 is a line of text', () => {
  const line = (of: typeof ipv4) => proxyHeader(1, of).toString('latin1');
  assert.equal(line(ipv4), 'PROXY TCP4 192.0.2.7 198.51.100.1 56324 443\r\n');
  assert.equal(line(ipv6), 'PROXY TCP6 2001:db8::7 ::1 56324 443\r\n');
});

test('a header of version 2 has signature, family, length, addresses and ports', () => {
  const hex = (of: typeof ipv4) => proxyHeader(2, of).toString('hex');
  const signature = '0d0a0d0a000d0a515549540a';
  assert.equal(hex(ipv4), `${signature}2111000cc0000207c6336401dc0401bb`);
  const [client, asked] = [`20010db8${'0'.repeat(23)}7`, `${'0'.repeat(31)}1`];
  assert.equal(hex(ipv6), `${signature}21210024${client}${asked}dc0401bb`);
});
