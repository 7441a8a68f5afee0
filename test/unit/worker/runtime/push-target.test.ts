import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { after, before, describe, it } from 'node:test';
import { PushTarget } from '../../../../worker/runtime/image/registry/push-target.ts';
import { sha256 } from '../../../../worker/runtime/image/store/documents.ts';
import { parseReference } from '../../../../worker/runtime/image/store/reference.ts';

const BLOB = Buffer.from('0123456789');
const DIGEST = sha256(BLOB);

describe('a repository that is written to', () => {
  let server: Server;
  let host: string;
  let answer: (request: IncomingMessage, response: ServerResponse) => void;

  before(async () => {
    server = createServer((request, response) => answer(request, response));
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  });
  after(() => {
    server.closeAllConnections();
    server.close();
  });

  const open = (sources: string[] = []) =>
    new PushTarget(parseReference(`${host}/team/app`), { insecureRegistries: [], sources });

  it('gets a token to write it and to read the sources, and another when that has expired', async () => {
    let tokens = 0;
    const uploads: string[] = [];
    answer = async (request, response) => {
      const { pathname, searchParams } = new URL(request.url ?? '', `http://${host}`);
      if (pathname === '/token') {
        assert.deepEqual(searchParams.getAll('scope'), [
          'repository:team/app:pull,push',
          'repository:team/base:pull',
        ]);
        return response.end(JSON.stringify({ token: `t${++tokens}` }));
      }
      const wanted = request.method === 'PUT' ? 'Bearer t2' : 'Bearer t1';
      const body = await text(request);
      if (request.headers.authorization !== wanted) {
        const challenge = `Bearer realm="http://${host}/token",service="x",scope="repository:team/app:pull"`;
        return response.writeHead(401, { 'www-authenticate': challenge }).end();
      }
      if (request.method === 'POST') {
        assert.equal(searchParams.get('mount'), DIGEST);
        assert.equal(searchParams.get('from'), 'team/base');
        return response.writeHead(202, { location: '/somewhere?state=a%2Fb' }).end();
      }
      assert.equal(request.headers['content-length'], '10');
      uploads.push(`${request.url} ${body}`);
      response.writeHead(201).end();
    };
    const target = open(['team/base']);
    const location = await target.begin(DIGEST, 'team/base');
    async function* content() {
      yield BLOB.subarray(0, 4);
      yield BLOB.subarray(4);
    }
    await target.upload(location!, { digest: DIGEST, size: BLOB.length }, content);
    const query = `state=a%2Fb&digest=${encodeURIComponent(DIGEST)}`;
    assert.deepEqual(uploads, [`/somewhere?${query} 0123456789`]);
    assert.equal(tokens, 2);
  });

  it('says why it may not be', async () => {
    const refuse = (status: number, code: string, challenge = '') => {
      answer = ({ url }, response) => {
        if (url?.startsWith('/token')) return response.end('{"token":"t"}');
        const errors = [{ code, message: 'the reason' }];
        response.writeHead(status, { 'www-authenticate': challenge });
        response.end(JSON.stringify({ errors }));
      };
      return open().begin(DIGEST, undefined);
    };
    await assert.rejects(refuse(403, 'DENIED'), {
      code: 'SWM_PERMISSION_DENIED',
      message: 'denied: the reason',
      hint: `Log in to ${host} with an account that has push access to ${host}/team/app.`,
    });
    await assert.rejects(refuse(401, 'UNAUTHORIZED'), {
      code: 'SWM_UNAUTHENTICATED',
      message: 'unauthorized: the reason',
    });
    const short = `Bearer realm="http://${host}/token",error="insufficient_scope"`;
    await assert.rejects(refuse(401, 'UNAUTHORIZED', short), {
      message: 'denied: requested access to the resource is denied',
    });
    await assert.rejects(refuse(400, 'MANIFEST_INVALID'), {
      message: 'manifest invalid: the reason',
    });
    await assert.rejects(refuse(503, 'BUSY'), {
      code: 'SWM_UNAVAILABLE',
      message: /busy: the reason/,
    });
  });
});
