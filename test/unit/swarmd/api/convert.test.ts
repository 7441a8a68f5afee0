import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SwarmError } from '../../../../common/base/errors.ts';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import { Network, Node, Service } from '../../../../proto/gen/swarm/objects.ts';
import {
  ClusterSpec,
  ConfigSpec,
  NetworkSpec,
  NodeSpec,
  ServiceSpec,
} from '../../../../proto/gen/swarm/specs.ts';
import {
  clusterSpecFromApi,
  clusterSpecToApi,
} from '../../../../swarmd/api/convert/cluster/cluster.ts';
import { nodeSpecFromApi, nodeToApi } from '../../../../swarmd/api/convert/cluster/node.ts';
import { networkSpecFromApi, networkToApi } from '../../../../swarmd/api/convert/network.ts';
import { configSpecFromApi, configToApi } from '../../../../swarmd/api/convert/secret.ts';
import { serviceToApi } from '../../../../swarmd/api/convert/services/service.ts';
import {
  serviceSpecFromApi,
  serviceSpecToApi,
} from '../../../../swarmd/api/convert/services/service-spec.ts';
import fc from '../../../support/fast-check.ts';
import { clusterSpecJson, partly, serviceSpecJson } from './arbitrary-spec.ts';

/** What a client reads, and sends back unchanged. */
function overTheWire(json: object): JsonReader {
  return new JsonReader(JSON.parse(JSON.stringify(json)));
}

test('a service spec that is read and sent back is the same spec', () => {
  fc.assert(
    fc.property(serviceSpecJson, (json) => {
      const sent = serviceSpecFromApi(overTheWire(json));
      const stored = ServiceSpec.decode(ServiceSpec.encode(sent).finish());
      const again = serviceSpecFromApi(overTheWire(serviceSpecToApi(stored)));
      assert.deepEqual(ServiceSpec.decode(ServiceSpec.encode(again).finish()), stored);
    }),
    { seed: 2, numRuns: 400 },
  );
});

test('a service spec with its names in lower case is the same spec', () => {
  fc.assert(
    fc.property(serviceSpecJson, (json) => {
      const sent = JSON.stringify(json);
      const lower = sent.replace(/"[^"]*":/g, (name) => name.toLowerCase());
      const [a, b] = [sent, lower].map((one) =>
        serviceSpecFromApi(new JsonReader(JSON.parse(one))),
      );
      assert.deepEqual(a, b);
    }),
    { seed: 3, numRuns: 200 },
  );
});

test('words are taken in upper case where the engine takes them', () => {
  const specOf = (json: Record<string, unknown>) => serviceSpecFromApi(new JsonReader(json));
  const TaskTemplate = { ContainerSpec: { Image: 'a' } };
  const ports = (Protocol: string, PublishMode: string) =>
    specOf({ TaskTemplate, EndpointSpec: { Ports: [{ TargetPort: 80, Protocol, PublishMode }] } });
  assert.deepEqual(ports('UDP', 'Host'), ports('udp', 'host'));
  const restart = (Condition: string) =>
    specOf({ TaskTemplate: { ...TaskTemplate, RestartPolicy: { Condition } } });
  assert.throws(() => restart('Any'), /Condition must be one of none, on-failure, any/);
});

test('the mode of a port may have options behind it, for stack files', () => {
  const portOf = (port: Record<string, unknown>) => {
    const json = { TaskTemplate: {}, EndpointSpec: { Ports: [{ TargetPort: 80, ...port }] } };
    return serviceSpecFromApi(new JsonReader(json)).endpoint;
  };
  assert.deepEqual(
    portOf({
      PublishMode:
        'ingress, ip=10.9.0.1,iface=eth1,allow=10.1.2.3/8,allow=FD00::7,prefer=local,proxy-protocol=v2',
    }),
    portOf({
      HostAddresses: ['10.9.0.1', 'eth1'],
      PreferLocal: true,
      ProxyProtocol: 2,
      Allow: ['10.0.0.0/8', 'fd00::7/128'],
    }),
  );
  // What a file no longer says is taken back.
  const none = { HostAddresses: [], PreferLocal: false, ProxyProtocol: 0, Allow: [] };
  assert.deepEqual(portOf({ PublishMode: 'ingress,defaults' }), portOf(none));
  assert.deepEqual(
    portOf({ PublishMode: 'ingress,prefer=local' }),
    portOf({ ...none, PreferLocal: true }),
  );
  for (const port of [{ Allow: ['office'] }, { Allow: [''] }, { PublishMode: 'host,allow=' }])
    assert.throws(() => portOf(port), /allow must be an address or a range/);
  assert.throws(() => portOf({ ProxyProtocol: 3 }), /ProxyProtocol must be 1, 2, or 0 for none/);
  for (const PublishMode of [
    'ingress,proxy-protocol=v3',
    'mesh',
    'host,ip=',
    'host,ip=localhost',
    'ingress,prefer=remote',
    'ingress,10.9.0.1',
  ]) {
    assert.throws(() => portOf({ PublishMode }), /Ports\[0\]\.PublishMode must be /);
  }
});

test('a mount without a type is one of a path, as with the engine', () => {
  const Mounts = [{ Source: '/tmp', Target: '/mnt' }];
  const json = new JsonReader({ TaskTemplate: { ContainerSpec: { Image: 'a', Mounts } } });
  const { TaskTemplate } = serviceSpecToApi(serviceSpecFromApi(json));
  assertContains(TaskTemplate, { ContainerSpec: { Mounts: [{ Type: 'bind' }] } }, '');
});

test('a config is a file or for the runtime, not both', () => {
  const Configs = [{ ConfigID: 'a', ConfigName: 'a', File: { Name: 'a' }, Runtime: {} }];
  const json = { TaskTemplate: { ContainerSpec: { Image: 'a', Configs } } };
  assert.throws(() => serviceSpecFromApi(new JsonReader(json)), /both File and Runtime/);
});

test('what a client says of a service is what it reads, defaults aside', () => {
  fc.assert(
    fc.property(serviceSpecJson, (json) => {
      const sent = JSON.parse(JSON.stringify(json));
      const shown = JSON.parse(
        JSON.stringify(serviceSpecToApi(serviceSpecFromApi(overTheWire(json)))),
      );
      assertContains(shown, sent, '');
    }),
    { seed: 3, numRuns: 400 },
  );
});

/** Every value of `part` that says something is in `whole`. */
function assertContains(whole: unknown, part: unknown, path: string): void {
  if (isEmpty(part)) return;
  // The engine always names these two, whatever it was told.
  if (path.endsWith('.ClusterOptions')) return;
  if (typeof part !== 'object' || part === null) {
    // Words for the default may be left out.
    if (['default', 'rprivate'].includes(part as string) && whole === undefined) return;
    assert.deepEqual(whole, part, path);
    return;
  }
  assert.ok(typeof whole === 'object' && whole !== null, `${path} is missing`);
  for (const [key, value] of Object.entries(part)) {
    assertContains((whole as Record<string, unknown>)[key], value, `${path}.${key}`);
  }
}

function isEmpty(value: unknown): boolean {
  if (value === undefined || value === null || value === '' || value === 0) return true;
  if (value === false) return true;
  return typeof value === 'object' && Object.values(value).every(isEmpty);
}

test('no JSON makes the conversion fail other than with a bad request', () => {
  const keys = fc.constantFrom(
    'Name',
    'Labels',
    'TaskTemplate',
    'Mode',
    'EndpointSpec',
    'Networks',
  );
  fc.assert(
    fc.property(fc.dictionary(keys, fc.jsonValue()), serviceSpecJson, (junk, json) => {
      try {
        serviceSpecFromApi(overTheWire({ ...json, ...junk }));
      } catch (error) {
        assert.ok(error instanceof SwarmError, String(error));
        assert.ok([400, 501].includes(error.httpStatus));
      }
    }),
    { seed: 4, numRuns: 400 },
  );
});

test('a cluster spec that is read and sent back is the same spec', () => {
  // Always complete: an absent field means the stored value, which only the manager knows.
  const dataPath = fc.record({
    Filter: fc.constantFrom('enforce', 'report'),
    Encryption: fc.constantFrom('wireguard', 'none'),
  });
  fc.assert(
    fc.property(clusterSpecJson, dataPath, (json, DataPath) => {
      const sent = clusterSpecFromApi(overTheWire({ ...json, DataPath }));
      const stored = ClusterSpec.decode(ClusterSpec.encode(sent).finish());
      const again = clusterSpecFromApi(overTheWire(clusterSpecToApi(stored)));
      assert.deepEqual(ClusterSpec.decode(ClusterSpec.encode(again).finish()), stored);
    }),
    { seed: 5, numRuns: 200 },
  );
});

test('an empty cluster spec is the defaults', () => {
  assert.deepEqual(clusterSpecToApi(clusterSpecFromApi(overTheWire({}))), {
    Name: 'default',
    DataPath: { Filter: 'report', Encryption: 'none' },
    Labels: {},
    Orchestration: { TaskHistoryRetentionLimit: 5 },
    Raft: {
      SnapshotInterval: 10_000,
      KeepOldSnapshots: 0,
      LogEntriesForSlowFollowers: 500,
      ElectionTick: 10,
      HeartbeatTick: 1,
    },
    Dispatcher: { HeartbeatPeriod: 5_000_000_000 },
    CAConfig: { NodeCertExpiry: 7_776_000_000_000_000 },
    TaskDefaults: {},
    EncryptionConfig: { AutoLockManagers: false },
  });
});

test('an update that leaves out the history of tasks keeps none', () => {
  const spec = clusterSpecFromApi(overTheWire({}), { isUpdate: true });
  assert.equal(spec.orchestration?.taskHistoryRetentionLimit, 0);
});

test('signing keys go in and never come out', () => {
  const json = { CAConfig: { SigningCACert: 'CERT', SigningCAKey: 'KEY', ForceRotate: 1 } };
  const spec = clusterSpecFromApi(overTheWire(json));
  assert.equal(spec.caConfig?.signingCaKey.toString(), 'KEY');
  assert.equal(JSON.stringify(clusterSpecToApi(spec)).includes('KEY'), false);
});

test('node, config and network specs survive the way back too', () => {
  const words = fc.constantFrom('a', 'b');
  const labels = fc.dictionary(words, words);
  const nodeJson = fc.record({
    Name: words,
    Labels: labels,
    Role: fc.constantFrom('worker', 'manager'),
    Availability: fc.constantFrom('active', 'pause', 'drain'),
  });
  fc.assert(
    fc.property(nodeJson, (json) => {
      const spec = NodeSpec.decode(NodeSpec.encode(nodeSpecFromApi(overTheWire(json))).finish());
      const shown = nodeToApi(Node.fromPartial({ id: 'n', spec })).Spec;
      assert.deepEqual(nodeSpecFromApi(overTheWire(shown)), nodeSpecFromApi(overTheWire(json)));
    }),
    { seed: 6 },
  );
  const configJson = partly({
    Name: words,
    Labels: labels,
    Data: fc.uint8Array().map((bytes) => Buffer.from(bytes).toString('base64')),
    Templating: fc.constant({ Name: 'golang' }),
  });
  fc.assert(
    fc.property(configJson, (json) => {
      const spec = configSpecFromApi(overTheWire(json));
      const shown = configToApi({ id: 'c', spec }).Spec;
      const bytes = (value: ConfigSpec) => ConfigSpec.encode(value).finish();
      assert.deepEqual(bytes(configSpecFromApi(overTheWire(shown))), bytes(spec));
    }),
    { seed: 7 },
  );
  const networkJson = partly({
    Name: words,
    Driver: fc.constant('overlay'),
    Labels: labels,
    Options: labels,
    EnableIPv6: fc.boolean(),
    Internal: fc.boolean(),
    Attachable: fc.boolean(),
    Ingress: fc.boolean(),
    IPAM: partly({
      Driver: words,
      Config: fc.array(
        partly({ Subnet: fc.constantFrom('10.1.0.0/24', 'fd00::/64'), Gateway: words }),
        { maxLength: 2 },
      ),
    }),
  });
  fc.assert(
    fc.property(networkJson, (json) => {
      const spec = networkSpecFromApi(overTheWire(json));
      const { Scope, ...shown } = networkToApi(Network.fromPartial({ id: 'n', spec }));
      assert.equal(Scope, 'swarm');
      const again = networkSpecFromApi(overTheWire(shown));
      const plain = (value: NetworkSpec) => ({
        ...NetworkSpec.fromPartial(value),
        // The default's name is shown for an empty one.
        driverConfig: { ...value.driverConfig, name: value.driverConfig?.name || 'overlay' },
        ipam: value.ipam?.configs ?? [],
      });
      assert.deepEqual(plain(again), plain(spec));
    }),
    { seed: 8 },
  );
});

test('credentials are kept and never shown', () => {
  const spec = ServiceSpec.fromPartial({
    task: {
      runtime: {
        $case: 'container',
        container: { image: 'x', pullOptions: { registryAuth: 'c2VjcmV0' } },
      },
    },
  });
  assert.equal(JSON.stringify(serviceSpecToApi(spec)).includes('c2VjcmV0'), false);
});

test('a service shows its defaults when asked to', () => {
  const spec = serviceSpecFromApi(
    overTheWire({ Name: 'web', TaskTemplate: { ContainerSpec: { Image: 'x' } } }),
  );
  const service = Service.fromPartial({ id: 's', spec });
  assert.deepEqual(serviceToApi(service).Spec, {
    Name: 'web',
    Labels: {},
    TaskTemplate: {
      Resources: {},
      Placement: {},
      ContainerSpec: { Image: 'x', Isolation: 'default' },
      ForceUpdate: 0,
      Runtime: 'container',
    },
    Mode: { Replicated: { Replicas: 1 } },
  });
  const update = {
    Parallelism: 1,
    FailureAction: 'pause',
    Monitor: 5_000_000_000,
    MaxFailureRatio: 0,
    Order: 'stop-first',
  };
  assert.deepEqual(serviceToApi(service, { insertDefaults: true }).Spec, {
    Name: 'web',
    Labels: {},
    TaskTemplate: {
      Resources: {},
      Placement: {},
      ContainerSpec: {
        Image: 'x',
        StopGracePeriod: 10_000_000_000,
        DNSConfig: {},
        Isolation: 'default',
      },
      RestartPolicy: { Condition: 'any', Delay: 5_000_000_000, MaxAttempts: 0 },
      ForceUpdate: 0,
      Runtime: 'container',
    },
    Mode: { Replicated: { Replicas: 1 } },
    UpdateConfig: update,
    RollbackConfig: update,
    EndpointSpec: { Mode: 'vip' },
  });
});

test('modes: one at most, and what they leave out', () => {
  const mode = (Mode: object) => serviceSpecFromApi(overTheWire({ Mode })).mode;
  assert.deepEqual(mode({ Replicated: {} }), { $case: 'replicated', replicated: { replicas: 1 } });
  assert.deepEqual(mode({ ReplicatedJob: { MaxConcurrent: 3 } }), {
    $case: 'replicatedJob',
    replicatedJob: { maxConcurrent: 3, totalCompletions: 3 },
  });
  assert.throws(() => mode({ Replicated: {}, Global: {} }), /must specify only one service mode/);
});
