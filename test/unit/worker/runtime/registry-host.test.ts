import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  isInsecure,
  registryDomain,
  registryHost,
} from '../../../../worker/runtime/image/registry/host.ts';

const LISTED = ['lab.example:5000', 'bare.example', '192.168.77.0/24'];
const NAMES: Record<string, string[]> = {
  localhost: ['::1', '127.0.0.1'],
  'inside.example': ['10.1.1.1', '192.168.77.9'],
};

describe('a registry is insecure', () => {
  const cases: [string, boolean][] = [
    ['docker.io', false],
    ['quay.io', false],
    ['localhost:5000', true],
    ['127.3.2.1:80', true],
    ['[::1]:5000', true],
    ['[2001:db8::1]:5000', false],
    ['lab.example:5000', true],
    ['lab.example:5001', false],
    ['bare.example', true],
    ['bare.example:5000', false],
    ['inside.example:5000', true],
    ['192.168.77.9:5000', true],
    ['192.168.78.9:5000', false],
  ];
  for (const [domain, expected] of cases) {
    it(`or not: ${domain}`, async () => {
      const resolve = async (name: string) => NAMES[name] ?? [];
      assert.equal(await isInsecure(registryHost(domain), LISTED, resolve), expected);
    });
  }
});

it('a login names its registry in the words of clients', () => {
  const cases = {
    '': 'docker.io',
    'https://index.docker.io/v1/': 'docker.io',
    'registry-1.docker.io': 'docker.io',
    'localhost:5000': 'localhost:5000',
    'https://reg.example.com/v2/': 'reg.example.com',
  };
  for (const [address, domain] of Object.entries(cases)) {
    assert.equal(registryDomain(address), domain);
  }
});
