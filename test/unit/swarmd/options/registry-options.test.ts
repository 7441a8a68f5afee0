import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfigFile } from '../../../../swarmd/options/config-file.ts';
import { daemonOptions } from '../../../../swarmd/options/options.ts';
import { readOptions } from '../../../../swarmd/options/read-options.ts';
import { registrySettings } from '../../../../swarmd/options/registry-options.ts';

const settingsOf = (flags: string, env = {}) =>
  registrySettings(readOptions(['node', 'swarmd', ...flags.split(' ')], '/nonexistent'), env);

test('mirrors, credential helpers and proxies reach the engine', () => {
  const { credentialHelpers, mirrors, proxy } = settingsOf(
    '--registry-mirror https://a.example --registry-mirror r.example:5000=http://b.example/r ' +
      '--credential-helper r.example=ecr-login --no-proxy .example',
    { HTTPS_PROXY: 'p:3128', NO_PROXY: 'other' },
  );
  assert.deepEqual(
    mirrors.map(({ registry, url }) => `${registry} ${url}`),
    ['docker.io https://a.example/', 'r.example:5000 http://b.example/r'],
  );
  assert.deepEqual([...credentialHelpers], [['r.example', 'ecr-login']]);
  assert.deepEqual(proxy, { httpProxy: '', httpsProxy: 'p:3128', noProxy: '.example' });
});

test('invalid registry options are refused, without their passwords', () => {
  for (const text of [
    'registry-mirror: a.example',
    'registry-mirror: https://me:s3cret@a.example',
    'credential-helper: {r.example: ../bin/x}',
    'https-proxy: ftp://me:s3cret@p',
  ]) {
    const read = () => new ConfigFile({ path: 'f', text }).read(daemonOptions);
    assert.throws(
      read,
      ({ message }: Error) => message.startsWith('f:1:') && !message.includes('s3cret'),
    );
  }
});
