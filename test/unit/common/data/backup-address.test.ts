import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  formatAddress,
  normalizeAddress,
  parseAddress,
} from '../../../../common/data/backups/address.ts';

test('each form of an address has one normal form, which is stable', () => {
  for (const [text, normal] of Object.entries({
    '/mnt//my backups/./': '/mnt/my backups',
    'local:/mnt/b': '/mnt/b',
    's3:S3.example.com/bucket/': 's3:https://s3.example.com/bucket',
    's3:http://[fd77::1]:9000/bucket/a b': 's3:http://[fd77::1]:9000/bucket/a%20b',
    's3:example.com/bucket/100%': 's3:https://example.com/bucket/100%25',
    's3://bucket/a/b': 's3:https://s3.amazonaws.com/bucket/a/b',
    's3://s3.eu-west-1.amazonaws.com/bucket': 's3:https://s3.eu-west-1.amazonaws.com/bucket',
    's3://minio:9000/bucket': 's3:https://minio:9000/bucket',
    'sftp:ann@NAS:/srv/a#b': 'sftp://ann@nas:22//srv/a%23b',
    'sftp:ann@nas:~/backups': 'sftp://ann@nas:22/backups',
    'sftp:ann@corp@nas:/home/ann@corp': 'sftp://ann@corp@nas:22//home/ann%40corp',
    'sftp:ann@[fd77::1]:/b': 'sftp://ann@[fd77::1]:22//b',
    'sftp://ann@nas:2222//b': 'sftp://ann@nas:2222//b',
  })) {
    assert.equal(normalizeAddress(text), normal);
    assert.equal(normalizeAddress(normal), normal);
  }
  const withEndpoint = parseAddress('s3://bucket/a', 'http://minio:9000/');
  assert.equal(formatAddress(withEndpoint), 's3:http://minio:9000/bucket/a');
});

test('a refusal names its cause, and does not quote the address', () => {
  for (const [text, cause] of Object.entries({
    '': /neither S3/,
    canary: /neither S3/,
    '/': /no directory/,
    '/a/../canary': /"\.\."/,
    '/canary\r': /control character/,
    '/canary ': /space/,
    'rest:https://ann:canary@example.com/': /rest backend/,
    'rclone:canary:b': /rclone backend/,
    's3:https://id:can/canary@example.com/bucket': /credentials/,
    's3://id:canary@bucket': /credentials/,
    's3://example.com/canary': /host or a bucket/,
    's3:https://example.com': /bucket/,
    's3:ftp://example.com/canary': /host or port/,
    's3:https://example.com/bucket?key=canary': /\?/,
    's3:https://example.com/bucket/%2e%2e/canary': /"\.\."/,
    'sftp://ann:canary@nas//b': /credentials/,
    'sftp:ann:canary@nas:/b': /credentials/,
    'sftp:nas:/canary': /requires a user/,
    'sftp:-canary@nas:/b': /user name/,
    'sftp:ann@-canary:/b': /host/,
    'sftp:ann@nas canary:/b': /host/,
    'sftp:ann@nas:2222:/canary': /port requires/,
    'sftp://ann@nas:65536//canary': /port/,
    'sftp://ann@nas//canary%0a': /control character/,
    [`/${'canary'.repeat(200)}`]: /over the limit/,
  })) {
    assert.throws(
      () => normalizeAddress(text),
      ({ message }: Error) => cause.test(message) && !message.includes('canary'),
      text,
    );
  }
});
