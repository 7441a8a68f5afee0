import assert from 'node:assert/strict';
import { test } from 'node:test';
import { configuredListeners } from '../../../../swarmd/options/listen-addresses.ts';

test('every configured TCP listener is reported, with its custom or default port', () => {
  const tcp = (port: number) => ({ kind: 'tcp', host: '127.0.0.1', port }) as const;
  const listeners = configuredListeners(
    { dashboardAddr: '192.0.2.1', userApiAddr: ':9000', userApiSan: [] },
    {
      api: [{ kind: 'unix', path: '/run/api.sock' }, tcp(4000), tcp(0)],
      cluster: [tcp(5000)],
      metrics: tcp(9100),
    },
  );
  assert.deepEqual(
    listeners.map(({ name, host, port }) => `${name} ${host}:${port}`),
    [
      'dashboard 192.0.2.1:8443',
      'user API :9000',
      'metrics 127.0.0.1:9100',
      'API 127.0.0.1:4000',
      'cluster API 127.0.0.1:5000',
    ],
  );
});
