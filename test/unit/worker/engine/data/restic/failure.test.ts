import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorOf, finalError } from '../../../../../../worker/engine/data/restic/failure.ts';

const ACCESS = { address: 's3:http://192.0.2.1/bucket', password: 'canary-password' };

const failureOf = (cause: string) =>
  errorOf(ACCESS, [`Save(<data/c6>): client.PutObject: Put "http://192.0.2.1/bucket/c6": ${cause}`])
    .failure;

test('a request without a response means that the target is unreachable', () => {
  for (const cause of ['write tcp: use of closed network connection', 'write: broken pipe', 'EOF'])
    assert.equal(failureOf(cause), 'unreachable', cause);
  assert.equal(failureOf('x509: certificate has expired'), 'certificate');
});

test('no address, path or name decides the failure', () => {
  const r2 = 'https://a.r2.cloudflarestorage.example/full-backups';
  const cases = [
    [
      `s3:${r2}`,
      `Save(<data/c6>): client.PutObject: Put "${r2}/data/c6": connection reset by peer`,
      'unreachable',
    ],
    [
      's3:quota/b',
      'Save(<data/c6>): Put "https://quota/b/c6": dial tcp: lookup quota: no such host',
      'unreachable',
    ],
    ['/mnt/quota', 'Save(<data/c6>): open /mnt/quota/data/c6: input/output error', 'other'],
    [
      '/a: access denied',
      'Save(<data/c6>): open /a: access denied/c6: input/output error',
      'other',
    ],
    ['/b', 'open /volumes/ciphertext/_data/no space left on device: file exists', 'other'],
    ['/mnt/quota', 'Save(<data/c6>): write /mnt/quota/data/c6: disk quota exceeded', 'targetFull'],
  ] as const;
  for (const [address, message, failure] of cases)
    assert.equal(errorOf({ ...ACCESS, address }, [message]).failure, failure, message);
});

const saving = (cause: string) => [`Save(<data/c6>): client.PutObject: ${cause}`];

test('a full target ends a request at once', () => {
  for (const cause of [
    'Storage backend has reached its minimum free drive threshold. Please delete a few objects to proceed.',
    'Cannot upload files, storage cap exceeded.',
    'Bucket quota exceeded',
    'Error response code QuotaExceeded.',
    '507 Insufficient Storage',
  ]) {
    const request = { messages: saving(cause), attempts: 1, waitedMs: 0 };
    assert.equal(finalError(ACCESS, request, 7)?.failure, 'targetFull', cause);
  }
});

test("S3's temporary errors are retried for a minute, whatever the attempts", () => {
  for (const cause of [
    'We encountered an internal error. Please try again.',
    'Please reduce your request rate.',
    'Reduce your concurrent request rate for the same object.',
    'Error response code SlowDown.',
    'Your socket connection to the server was not read from or written to within the timeout period.',
    '503 Service Unavailable',
    '520 ',
  ]) {
    for (const messages of [saving(cause), [`List(snapshot): ${cause}`]]) {
      const after = (waitedMs: number) =>
        finalError(ACCESS, { messages, attempts: 7, waitedMs }, 3);
      assert.equal(after(59_000), undefined, cause);
      assert.match(after(60_000)?.failure ?? '', /unavailable|rejected/, cause);
    }
  }
  const refused = {
    messages: ['List(key): dial tcp: connection refused'],
    attempts: 3,
    waitedMs: 0,
  };
  assert.equal(finalError(ACCESS, refused, 3)?.failure, 'unreachable');
});
