import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorOf } from '../../../../../worker/engine/data/restic/failure.ts';

const ACCESS = { address: 's3:http://192.0.2.1/bucket', password: 'canary-password' };

const failureOf = (cause: string) =>
  errorOf(ACCESS, [`Save(<data/c6>): client.PutObject: Put "http://192.0.2.1/bucket/c6": ${cause}`])
    .failure;

test('a request without a response means that the target is unreachable', () => {
  for (const cause of ['write tcp: use of closed network connection', 'write: broken pipe', 'EOF'])
    assert.equal(failureOf(cause), 'unreachable', cause);
  assert.equal(failureOf('x509: certificate has expired'), 'certificate');
});
