import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isSwarmError } from '../../../../common/base/errors.ts';
import { parseRouteName } from '../../../../common/edge/routes/address.ts';
import { formatRoute, formatRoutes } from '../../../../common/edge/routes/format.ts';
import {
  parseRoute,
  parseRoutes,
  ROUTE_KEYS,
  routeFromFields,
} from '../../../../common/edge/routes/parse.ts';
import fc from '../../../support/fast-check.ts';

const NORMALIZED = {
  'Shop.Example.COM.:8000': 'shop.example.com:8000',
  'bücher.example:80': 'xn--bcher-kva.example:80',
  'a.test:80/api/': 'a.test/api:80',
  'a.test//a//%7eb/%c3%bc/ü:80': 'a.test/a/~b/%C3%BC/%C3%BC:80',
  'a.test/%40me/%2b/%2c:80': 'a.test/@me/+/%2C:80',
  'host=a.test, path=/v:1, port=80, TLS=ACME': 'a.test/v:1:80,tls=acme',
  '*.a.test:80,cert=star': '*.a.test:80,tls=secret,cert=star',
  'www.a.test,redirect=A.test': 'host=www.a.test,redirect=a.test',
  'a.test:80,hsts,sticky,strip_prefix=false': 'a.test:80,sticky=swarm_task,hsts=365d',
  'a.test:80,allow=10.1.2.3/8,allow=fd00::1': 'a.test:80,allow=10.0.0.0/8,allow=fd00::1/128',
  'a.test/ü:80,Check=/ü//up/?a=1&b=%2C': 'a.test/%C3%BC:80,check=/%C3%BC/up/?a=1&b=%2C',
  'check=/api?up,host=a.test,path=/api,port=80': 'a.test/api:80,check=/api?up',
  'a.test:80,check=/': 'a.test:80,check=/',
  'a.test:80,sticky=None,hsts=disabled': 'a.test:80',
  'a.test/a:443,rewrite_redirects,strip-prefix,protocol=HTTPS':
    'a.test/a:443,protocol=https,strip-prefix,rewrite-redirects',
  'a.test:80,protocol=grpc,timeout=1m30s,max-body=1.5MB':
    'a.test:80,protocol=h2c,timeout=90s,max-body=1536k',
};

const REFUSED = {
  'https://Shop.example.com/': /Write shop\.example\.com:PORT/,
  'https://a.test:8443/api/?q=1': /Write a\.test\/api:PORT/,
  'host=https://a.test/,port=80': /without a scheme/,
  '8000': /needs a host/,
  'a.test': /needs a port/,
  'a.test:65536': /from 1 to 65535/,
  'a.test:443:8000': /from 1 to 65535/,
  'a.test:80/tcp': /no suffix/,
  '10.0.0.1:80': /IP address/,
  '[::1]:80': /IP address/,
  'a_b.test:80': /not a host name/,
  'a\n.test:80': /not a host name/,
  'a.*.test:80': /not a host name/,
  'a.test/api/*:80': /is a prefix/,
  'a.test/a/%2e%2e:80': /dot segment/,
  'a.test/a%3bb:80': /encoded slash, semicolon/,
  'a.test/a:80,rewrite-redirects': /Add strip-prefix/,
  'a.test:80,strip-prefix,rewrite-redirects': /no prefix/,
  'a.test/api:80,strip-prefix,check=/up': /with the prefix: check=\/api\/up/,
  'a.test/api:80,check=/apis': /does not serve its check path/,
  'a.test/api:80,check=/api/../up': /dot segment/,
  'a.test:80,check': /Write it as \/health/,
  'a.test:80,check=https://a.test/up': /without a host/,
  'a.test:80,check=/up?a b': /Percent-encode/,
  [`a.test:80,check=/${'ü'.repeat(40)}?${'a'.repeat(40)}`]: /over the limit/,
  'a.test,redirect=b.test,check=/up': /Remove its check/,
  'a.test:80,stiky': /Did you mean sticky/,
  'a.test:80,constructor=1': /unknown route option/,
  'a.test:80,b.test:80': /each route separately/,
  'a.test:80,allow=10.0.0.0/8,10.1.0.0/16': /Repeat allow=/,
  'a.test:80,allow=': /an address or a range/,
  'a.test:80,port=81': /given twice/,
  'a.test:80,timeout=30': /duration such as/,
  'a.test:80,timeout=8d': /over the limit/,
  'a.test:80,tls=secret': /Add cert=/,
  'a.test:80,tls=off,hsts': /both hsts/,
  'a.test:80,basic-auth=ann:canary': /^(?!.*canary).*name of a secret/,
  'a.test:80,redirect=b.test': /Remove its port/,
  'a.test,redirect=a.test': /to itself/,
};

test('every spelling of a route has one normal form', () => {
  for (const [text, normal] of Object.entries(NORMALIZED)) {
    assert.equal(formatRoute(parseRoute(text)), normal);
    assert.deepEqual(parseRoute(normal), parseRoute(text));
  }
});

test('an invalid route is refused with the cause and the remedy', () => {
  for (const [text, pattern] of Object.entries(REFUSED)) {
    assert.throws(
      () => parseRoute(text),
      (error) => isSwarmError(error) && pattern.test(`${error.message} ${error.hint}`),
      text,
    );
  }
});

test('a label separates routes by white space or semicolons, and has each once', () => {
  const routes = parseRoutes(' a.test:80, tls=off\r\nb.test:81;c.test:82\n');
  assert.equal(formatRoutes(routes), 'a.test:80,tls=off b.test:81 c.test:82');
  assert.throws(() => parseRoutes('a.test:80 A.test/:81'), /given twice/);
});

test('a route can be named by a URL', () => {
  assert.deepEqual(parseRouteName('A.test.:443'), { host: 'a.test' });
  assert.deepEqual(parseRouteName('https://a.test:8443/b/?c'), { host: 'a.test', path: '/b' });
});

test('an accepted value cannot add an option or a route to the label', () => {
  const piece = fc.constantFrom(...'/a1.:=,; \n%*-ü\u00a0，', '%2C', ':80', 'off', '5m', '::1');
  const value = fc.array(piece, { maxLength: 5 }).map((pieces) => pieces.join(''));
  fc.assert(
    fc.property(fc.constantFrom(...ROUTE_KEYS), value, (key, text) => {
      const fields = { host: 'a.test', port: '80', [key]: key === 'path' ? `/${text}` : text };
      let route: ReturnType<typeof parseRoute>;
      try {
        route = routeFromFields(Object.entries(fields));
      } catch (error) {
        return assert.ok(isSwarmError(error, 'SWM_INVALID_ARGUMENT'));
      }
      assert.deepEqual(parseRoutes(formatRoutes([route])), [route]);
    }),
    { numRuns: 3_000 },
  );
});
