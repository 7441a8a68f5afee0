import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { systemClock } from '../../../../common/async/clock.ts';
import { registryLogin } from '../../../../worker/runtime/image/registry/login.ts';
import { onEnd } from '../../../support/cleanup.ts';
import { eventually } from '../../../support/eventually.ts';
import { deafServer } from '../../../support/loopback.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const HOSTS = { insecureRegistries: [] };

for (const scheme of ['bearer', 'basic']) {
  test(`credentials are tried by the ${scheme} scheme`, async (t) => {
    const registry = createServer((request, response) => {
      const right = `Basic ${Buffer.from('u:p').toString('base64')}`;
      const granted = request.headers.authorization === right;
      const { port } = registry.address() as AddressInfo;
      const realm = `http://127.0.0.1:${port}/token`;
      const isToken = request.url?.startsWith('/token');
      if (isToken) {
        assert.match(request.url ?? '', /service=reg.*account=u/);
        return response.writeHead(granted ? 200 : 401).end('{"token":"t"}');
      }
      const challenge =
        scheme === 'basic' ? 'Basic realm="reg"' : `Bearer realm="${realm}",service="reg"`;
      response.setHeader('www-authenticate', challenge);
      response.writeHead(scheme === 'basic' && granted ? 200 : 401).end();
    });
    await new Promise<void>((resolve) => registry.listen(0, '127.0.0.1', resolve));
    onEnd(t, () => {
      registry.closeAllConnections();
      registry.close();
    });
    const serveraddress = `127.0.0.1:${(registry.address() as AddressInfo).port}`;
    const login = (username: string, password: string) =>
      registryLogin({ clock: systemClock }, { username, password, serveraddress }, HOSTS);
    await login('u', 'p');
    await assert.rejects(login('u', 'x'), {
      code: 'SWM_UNAUTHENTICATED',
      message: /incorrect username or password$/,
    });
    await assert.rejects(login('', ''), { code: 'SWM_UNAUTHENTICATED' });
  });
}

test('a registry that does not answer is waited for 15 s', async (t) => {
  const clock = new VirtualClock();
  let asked = 0;
  const serveraddress = await deafServer(t, () => asked++);
  const login = registryLogin({ clock }, { username: 'u', password: 'p', serveraddress }, HOSTS);
  const refused = assert.rejects(login, {
    code: 'SWM_UNAVAILABLE',
    message: `${serveraddress} did not respond within 15 s`,
  });
  await eventually(() => assert.equal(asked, 1));
  await clock.advance(15_000);
  await refused;
  assert.equal(clock.pending, 0);
});

test('a login is for a registry', async () => {
  const login = registryLogin({ clock: systemClock }, { serveraddress: '..' }, HOSTS);
  await assert.rejects(login, { code: 'SWM_INVALID_ARGUMENT' });
});
