import assert from 'node:assert/strict';
import { test } from 'node:test';
import { maskProxy, parseProxy, proxyFor, proxySettings } from '../../../../common/net/proxy.ts';

test('an option overrides the environment, and upper case overrides lower case', () => {
  const env = { HTTP_PROXY: 'a', http_proxy: 'b', https_proxy: 'c', NO_PROXY: 'd' };
  assert.deepEqual(proxySettings({ noProxy: 'e' }, env), {
    httpProxy: 'a',
    httpsProxy: 'c',
    noProxy: 'e',
  });
});

test('NO_PROXY is matched as Go matches it', () => {
  const cases: [rules: string, host: string, isDirect: boolean][] = [
    ['', 'r.example', false],
    ['', 'localhost:5000', true],
    ['', '[::1]', true],
    ['*', 'r.example', true],
    ['a, Example', 'r.example', true],
    ['r.example', 'r.example:5000', true],
    ['r.example', 'other.example', false],
    ['.r.example', 'r.example', false],
    ['*.example', 'r.example', true],
    ['r.example:443', 'r.example', true],
    ['r.example:5000', 'r.example', false],
    ['192.0.2.0/24', '192.0.2.7:5000', true],
    ['192.0.2.0/24', '[2001:db8::1]', false],
    ['2001:db8:0::1', '[2001:db8::1]', true],
    ['[2001:db8::1]:5000', '[2001:db8::1]:5000', true],
  ];
  for (const [noProxy, host, isDirect] of cases) {
    const proxy = proxyFor(new URL(`https://${host}`), {
      httpProxy: '',
      httpsProxy: 'p:3128',
      noProxy,
    });
    assert.equal(proxy?.href, isDirect ? undefined : 'http://p:3128/', `${noProxy} for ${host}`);
  }
});

test('a proxy’s password is never shown', () => {
  assert.equal(maskProxy('me:p@ss@proxy:3128'), 'xxxxx:xxxxx@proxy:3128');
  assert.equal(maskProxy('http://proxy:3128'), 'http://proxy:3128');
  for (const text of ['http://me:s3/cret@proxy', 'http://me:12#s3@proxy', 'ftp://me:s3@proxy']) {
    assert.throws(() => parseProxy(text), /invalid proxy \w+:\/\/xxxxx:xxxxx@proxy: /);
  }
});
