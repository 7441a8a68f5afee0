import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer as createHttp2Server } from 'node:http2';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { describe, it } from 'node:test';
import protobuf from 'protobufjs';
import { buildkitdConfig } from '../../../../worker/engine/buildkit/config.ts';
import { proxyGrpc } from '../../../../worker/engine/buildkit/grpc-proxy.ts';
import { asClassicWorkers } from '../../../../worker/engine/buildkit/messages.ts';
import {
  MobyExporter,
  type MobyExporterComponents,
} from '../../../../worker/engine/buildkit/moby-exporter.ts';

/** Field numbers are BuildKit's; `future` stands for a field of a later release. */
const { root } = protobuf.parse(`syntax = "proto3";
  message Exporter { string type = 1; map<string, string> attrs = 2; }
  message Solve {
    string ref = 1; string legacy = 3; map<string, string> legacyAttrs = 4;
    repeated Exporter exporters = 13; int32 future = 99;
  }
  message Solved { map<string, string> reported = 1; }
  message Worker { string id = 1; map<string, string> labels = 2; }
  message Workers { repeated Worker records = 1; }`);
const encode = (type: string, value: object) =>
  Buffer.from(root.lookupType(type).encode(value).finish());
const decode = (type: string, bytes: Buffer) => root.lookupType(type).decode(bytes).toJSON();

describe('the moby exporter', () => {
  const STAGING = 'localhost/buildkit-result:lease';
  const stored = { name: STAGING, store: 'true', unpack: 'true', 'name-canonical': 'false' };

  function exporter(mediaType = 'application/vnd.oci.image.manifest.v1+json') {
    const calls: string[] = [];
    const components = {
      now: () => 0,
      images: { tag: async (id: string, name: string) => calls.push(`tag ${id} ${name}`) },
      runtime: {
        newLeaseId: () => 'lease',
        client: { leases: {}, call: async () => {} },
        assembler: { finish: async () => ({ id: 'built' }) },
        images: {
          get: async () => ({ target: { mediaType } }),
          removeName: async (name: string) => calls.push(`remove ${name}`),
        },
      },
    };
    return { calls, moby: new MobyExporter(components as unknown as MobyExporterComponents) };
  }

  it('becomes the image exporter, and the result is tagged once it is registered', async () => {
    const { calls, moby } = exporter();
    const attrs = { name: 'app,docker.io/library/app:2', push: 'true', compression: 'zstd' };
    const local = { type: 'local', attrs: { a: 'b' } };
    const exporters = [{ type: 'moby', attrs }, local];
    const request = { ref: 'r', legacy: 'moby', legacyAttrs: attrs, exporters, future: 7 };
    assert.deepEqual(decode('Solve', moby.request(encode('Solve', request))), {
      ref: 'r',
      exporters: [{ type: 'image', attrs: { compression: 'zstd', ...stored } }, local],
      future: 7,
    });
    const response = encode('Solved', { reported: { 'image.name': STAGING, digest: 'd' } });
    assert.deepEqual(decode('Solved', await moby.response(response)), {
      reported: { 'image.name': 'app:latest,app:2', digest: 'd' },
    });
    await moby.cleanUp();
    assert.deepEqual(calls, ['tag built app:latest', 'tag built app:2', `remove ${STAGING}`]);
  });

  it('is found in the request of an old client', () => {
    const request = exporter().moby.request(encode('Solve', { legacy: 'moby' }));
    assert.deepEqual(decode('Solve', request), { exporters: [{ type: 'image', attrs: stored }] });
  });

  it('fails the build instead of tagging an index', async () => {
    const { calls, moby } = exporter('application/vnd.oci.image.index.v1+json');
    moby.request(encode('Solve', { legacy: 'moby', legacyAttrs: { name: 'app' } }));
    await assert.rejects(moby.response(Buffer.alloc(0)), /cannot store an image index/);
    assert.deepEqual(calls, []);
  });
});

it('buildx is not told that the image store takes indexes', () => {
  const labels = { 'org.mobyproject.buildkit.worker.snapshotter': 'overlayfs', other: 'x' };
  const response = asClassicWorkers(encode('Workers', { records: [{ id: 'w', labels }] }));
  assert.deepEqual(decode('Workers', response), { records: [{ id: 'w', labels: { other: 'x' } }] });
});

it('buildkitd gets the registry and DNS settings of the node', () => {
  const config = buildkitdConfig({
    root: '/state',
    socket: '/run/b.sock',
    containerd: { address: '/run/c.sock', namespace: 'swarm', snapshotter: 'overlayfs' },
    cniDir: '/state/cni',
    resolvConf: 'nameserver 192.0.2.53\nsearch example.com\n',
    insecureRegistries: ['plain:5000', '10.0.0.0/8'],
    certificateDirs: new Map([['private', '/certs/private']]),
    mirrors: [{ registry: 'docker.io', url: new URL('http://cache:5000/hub/') }],
  });
  assert.equal(
    config.slice(config.indexOf('[dns]')),
    `[dns]
nameservers = ["192.0.2.53"]
searchDomains = ["example.com"]
options = []

[registry."plain:5000"]
insecure = true
http = true

[registry."private"]
tlsconfigdir = ["/certs/private"]

[registry."cache:5000"]
http = true

[registry."docker.io"]
mirrors = ["cache:5000/hub"]
`,
  );
});

it('the proxy forwards repeated metadata, the body and the trailers', async () => {
  const dial = async (server: Server) => {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  };
  const buildkitd = createHttp2Server((request, response) => {
    const count = request.rawHeaders.filter((name) => name === 'method').length;
    response.addTrailers({ 'grpc-status': '0', count: `${count}` });
    request.pipe(response);
  });
  const upstream = dial(buildkitd);
  const proxy = createServer((socket) =>
    proxyGrpc(socket, { upstream, intercept: () => undefined }),
  );
  const client = await dial(proxy);
  try {
    const call = client.request({ ':method': 'POST', method: ['a', 'b'] }).end('bytes');
    const [[trailers], body] = await Promise.all([once(call, 'trailers'), call.toArray()]);
    assert.deepEqual([trailers.count, body.join('')], ['2', 'bytes']);
  } finally {
    for (const session of [client, await upstream]) session.destroy();
    for (const server of [proxy, buildkitd]) server.close();
  }
});
