import assert from 'node:assert/strict';
import { closeSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { sendDatagram } from '../../../../../netdriver/kernel/sockets/unix-sockets.ts';
import { syscall } from '../../../../../netdriver/kernel/syscalls.ts';
import { onEnd, tempDir } from '../../../../support/cleanup.ts';

const AF_UNIX = 1;
const SOCK_DGRAM = 2;

test('a datagram reaches a socket with a file, and one that has only a name', async (t) => {
  const path = join(await tempDir(t), 'notify');
  for (const [name, bytes] of [
    [path, path],
    [`@${path}`, `\0${path}`],
  ] as const) {
    const fd = syscall('socket', AF_UNIX, SOCK_DGRAM, 0);
    onEnd(t, () => closeSync(fd));
    const address = Buffer.from(`\x01\0${bytes}`);
    syscall('bind', fd, address, address.length);
    sendDatagram(name, 'READY=1\nSTATUS=ü');
    const data = Buffer.alloc(100);
    const length = syscall('recv', fd, data, data.length, 0);
    assert.equal(data.toString('utf8', 0, length), 'READY=1\nSTATUS=ü');
  }
  assert.throws(() => sendDatagram(`${path}-none`, 'x'), { code: 'ENOENT' });
});
