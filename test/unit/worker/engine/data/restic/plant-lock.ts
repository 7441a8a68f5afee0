import { createCipheriv, createHash, randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { plainRestic } from '../../../../../support/backup-servers.ts';
import { PASSWORD } from './rig.ts';

/** Writes the exclusive lock of a host that died at `time`. libfaketime cannot set Go's clock. */
export async function plantLock(repositoryDir: string, time: Date): Promise<void> {
  const keys = await plainRestic(repositoryDir, PASSWORD, 'cat', 'masterkey', '--no-lock');
  const { encrypt, mac } = JSON.parse(keys);
  const key = (text: string) => Buffer.from(text, 'base64');
  const lock = JSON.stringify({ time, exclusive: true, hostname: 'dead-host', pid: 1 });
  const nonce = randomBytes(16);
  const sealed = createCipheriv('aes-256-ctr', key(encrypt), nonce).update(lock);
  const pad = createCipheriv('aes-128-ecb', key(mac.k), null).update(nonce);
  const file = Buffer.concat([nonce, sealed, poly1305(sealed, key(mac.r), pad)]);
  const name = createHash('sha256').update(file).digest('hex');
  await writeFile(join(repositoryDir, 'locks', name), file);
}

function poly1305(message: Buffer, r: Buffer, pad: Buffer): Buffer {
  const number = (bytes: Iterable<number>) =>
    BigInt(`0x${Buffer.from([...bytes].reverse()).toString('hex')}`);
  const clamped = number(r) & 0x0ffffffc0ffffffc0ffffffc0fffffffn;
  let sum = 0n;
  for (let at = 0; at < message.length; at += 16)
    sum = ((sum + number([...message.subarray(at, at + 16), 1])) * clamped) % (2n ** 130n - 5n);
  const tag = BigInt.asUintN(128, sum + number(pad));
  return Buffer.from(tag.toString(16).padStart(32, '0'), 'hex').reverse();
}
