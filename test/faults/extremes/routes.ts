import {
  configSamples,
  containerSamples,
  ENDPOINT,
  hostSamples,
  MAC,
} from './container-samples.ts';
import { merged, type Parts } from './mutations.ts';
import {
  DATA,
  each,
  FIXTURE,
  type Fixtures,
  LABELS,
  type Sample,
  SUBJECT,
  UNSCHEDULABLE,
} from './sample.ts';
import { REGISTRY_AUTH, SECOND, serviceSamples, ULIMITS } from './service-samples.ts';

/** A route that creates or updates something. */
export interface Route {
  readonly path: string;
  /** The smallest valid request; a sample is merged into it. */
  readonly base: Parts;
  readonly samples: readonly Sample[];
}

/** The other POST and PUT routes. A route that is in neither list fails the coverage test. */
export const OTHER_ROUTES = {
  'act on an existing object and store no value of the request': [
    ...['attach', 'kill', 'pause', 'resize', 'restart', 'start', 'stop', 'unpause', 'wait'].map(
      (action) => `/containers/:name/${action}`,
    ),
    ...['/exec/:id/resize', '/exec/:id/start', '/jobs/:id/run', '/networks/:id/disconnect'],
    ...['/nodes/:id/drain', '/services/rebalance', '/stacks/:name/rollback'],
    ...['/webhooks/:id/test', '/certificates/:name/renew', '/stacks/:name/files'],
    ...['stop', 'start', 'restart', 'promote'].map((action) => `/services/:id/${action}`),
    ...['/backups/create', '/backup-runs/:id/cancel', '/backup-targets/:id/verify'],
    ...['/auth', '/grpc', '/plugins/*', '/session', '/swarm/leave', '/swarm/unlock'],
    ...['/volume-moves/create', '/volume-moves/:id/cancel'],
    ...['/volume-promotions/:name/start', '/volume-promotions/:name/cancel'],
    ...['/volume-claims/adopt', '/volume-claims/release'],
  ],
  'store only safe integers, parsed port ranges and host names': ['/stacks/:name/limits'],
  'store only a bounded list of stack names': ['/owners/set', '/owners/share', '/owners/unshare'],
  'store only parsed and bounded settings': ['/volume-policies/update'],
  'store nothing': ['/containers/:name/port-forward', '/services/plan', '/services/:id/plan'],
  'store a copy of a service, under the same validation': ['/services/:id/run'],
  'keep only bounded strings, in memory': ['/stacks/:name/image-lease'],
  'store only a parsed subnet': ['/networks/:id/enlarge'],
  remove: ['build', 'caches', 'containers', 'images', 'networks', 'volumes'].map(
    (kind) => `/${kind}/prune`,
  ),
  'store only their data, as the create route does': ['/secrets/:id/rotate', '/configs/:id/rotate'],
  'refuse unknown fields, and have their limits tested in test/unit/swarmd/user-api': [
    '/user-api',
    '/users/create',
    '/users/:id/update',
    '/users/:id/tokens',
    '/users/:id/certificates',
  ],
  'would make the daemon send requests to the mutated URL': [
    '/webhooks/create',
    '/backup-targets/create',
    '/backup-targets/:id/update',
  ],
  'store only the IDs that a target lists': ['/backups/remove'],
  'store only a valid volume name': ['/backups/restore', '/stacks/:id/restore'],
  'could agree to the terms of an ACME directory; test/unit/swarmd/api/route-config.test.ts has its extreme values':
    ['/routes/config'],
  'are refused in a swarm, and would contact the mutated address': [
    '/swarm/recovery',
    '/swarm/recovery/plan',
  ],
  'take an archive': [
    '/containers/:name/archive',
    '/build/context',
    '/images/load',
    '/stacks/:name/uploads',
    '/swarm/recover',
  ],
};

export function serviceSpec({ image }: Fixtures, Name = SUBJECT) {
  const ContainerSpec = { Image: image, Command: ['sleep'], Args: ['1000'], StopSignal: 'SIGKILL' };
  return { Name, TaskTemplate: { ContainerSpec } };
}

export function containerSpec({ image }: Fixtures) {
  return { Image: image, Entrypoint: ['sleep'], Cmd: ['1000'] };
}

export function routesOf(fixtures: Fixtures): Route[] {
  return [
    ...engineRoutes(fixtures),
    ...networkRoutes(),
    ...objectRoutes(fixtures),
    stackRoute(fixtures),
    ...swarmRoutes(fixtures),
  ];
}

function engineRoutes(fixtures: Fixtures): Route[] {
  const repo = `${fixtures.address}:5000/${SUBJECT}`;
  const changes = ['ENV KEY1000=value'];
  const exec = {
    Cmd: ['true'],
    Env: ['KEY1000=value'],
    User: '1',
    WorkingDir: '/tmp',
    DetachKeys: 'ctrl-a',
    ConsoleSize: [24, 80],
  };
  const build = {
    ...{ dockerfile: 'Dockerfile', t: [`${repo}:1000`], target: 'last', platform: 'linux' },
    ...{ buildargs: LABELS, labels: LABELS, cachefrom: [repo], ulimits: ULIMITS },
    ...{ networkmode: 'none', extrahosts: [`host1000:${fixtures.address}`], cgroupparent: '' },
    ...{ cpuperiod: 0, cpuquota: 0, cpushares: 0, cpusetcpus: '0', cpusetmems: '0' },
    ...{ memory: 0, memswap: 0, shmsize: 0, inputs: 0 },
    ...{ remote: '', version: '1', outputs: '', securityopt: '', squash: '0', isolation: '' },
  };
  return [
    {
      path: '/containers/create',
      base: { body: containerSpec(fixtures) },
      samples: containerSamples(fixtures),
    },
    {
      path: '/containers/:name/update',
      base: { body: {} },
      samples: hostSamples(fixtures, (fields) => fields),
    },
    {
      path: '/containers/:name/rename',
      base: {},
      samples: [{ query: { name: FIXTURE.toUpperCase() } }],
    },
    { path: '/containers/:name/exec', base: { body: { Cmd: ['true'] } }, samples: each(exec) },
    {
      path: '/volumes/create',
      base: { body: {} },
      samples: [
        ...each({ Name: SUBJECT, Driver: 'local', Labels: LABELS, DriverOpts: LABELS }),
        { body: { DriverOpts: { type: 'tmpfs', device: 'tmpfs', o: 'size=1m' } } },
      ],
    },
    {
      path: '/commit',
      base: { query: { container: FIXTURE, pause: '0' } },
      samples: [
        {
          query: {
            container: FIXTURE,
            repo,
            tag: 'v1',
            comment: 'text',
            author: 'name',
            pause: '0',
            changes,
          },
        },
        ...configSamples(fixtures),
      ],
    },
    {
      path: '/images/create',
      base: {},
      samples: [
        { query: { fromImage: fixtures.image, tag: 'latest', platform: 'linux' } },
        {
          headers: { 'x-registry-auth': REGISTRY_AUTH },
          context: { query: { fromImage: fixtures.image } },
        },
        { query: { fromSrc: '-', repo, tag: 'v1', message: 'text', platform: 'linux', changes } },
      ],
    },
    { path: '/images/*', base: {}, samples: [{ query: { repo, tag: 'v1' } }] },
    {
      path: '/build',
      base: {},
      samples: [
        ...Object.entries(build).map(([key, value]) => ({ query: { [key]: value } })),
        { headers: { 'x-registry-config': { [`${fixtures.address}:1000`]: REGISTRY_AUTH } } },
      ],
    },
  ];
}

function networkRoutes(): Route[] {
  const ipv4 = {
    Subnet: '10.99.0.0/16',
    IPRange: '10.99.1.0/24',
    Gateway: '10.99.0.1',
    AuxiliaryAddresses: { host1000: '10.99.0.2' },
  };
  const options = {
    'com.docker.network.driver.mtu': '1400',
    'com.docker.network.bridge.name': 'br1',
    'com.docker.network.container_iface_prefix': 'lan',
  };
  const samples = [
    ...each({ Name: SUBJECT, Labels: LABELS, Options: LABELS, ConfigFrom: { Network: '' } }),
    { body: { Options: options } },
    { body: { IPAM: { Driver: 'default', Options: LABELS, Config: [ipv4] } } },
    { body: { EnableIPv6: true, IPAM: { Config: [{ Subnet: 'fd99:1000::/64' }] } } },
  ];
  const connect = { Container: FIXTURE, EndpointConfig: ENDPOINT };
  return [
    ...[
      { Driver: 'bridge', Scope: 'local' },
      { Driver: 'overlay', Scope: 'swarm' },
    ].map((kind) => ({
      path: '/networks/create',
      base: { body: { Name: SUBJECT, Attachable: true, ...kind } },
      samples: [{ body: kind }, ...samples],
    })),
    {
      path: '/networks/:id/connect',
      base: { body: { Container: FIXTURE } },
      samples: [{ body: connect }, { body: { EndpointConfig: MAC } }],
    },
  ];
}

function objectRoutes(fixtures: Fixtures): Route[] {
  const version = { query: { version: 1 } };
  const spec = serviceSpec(fixtures, FIXTURE);
  const pending = { ...spec, TaskTemplate: { ...spec.TaskTemplate, Placement: UNSCHEDULABLE } };
  const files = ['secret', 'config'].flatMap((kind) => {
    const fields = {
      Labels: LABELS,
      Data: DATA,
      Templating: { Name: 'golang', Options: LABELS },
      ...(kind === 'secret' ? { Driver: { Name: '', Options: LABELS } } : {}),
    };
    const route = (path: string, Name: string, more: Sample[] = []) => ({
      path,
      base: { body: { Name, Data: DATA } },
      samples: [...each({ Name, ...fields }), ...more],
    });
    return [route(`/${kind}s/create`, SUBJECT), route(`/${kind}s/:id/update`, FIXTURE, [version])];
  });
  return [
    ...files,
    {
      path: '/services/create',
      base: { body: serviceSpec(fixtures) },
      samples: serviceSamples(fixtures),
    },
    {
      path: '/services/:id/update',
      base: { body: pending },
      samples: [
        ...serviceSamples(fixtures),
        version,
        { query: { rollback: 'none', registryAuthFrom: 'spec' } },
      ],
    },
    {
      path: '/nodes/:id/update',
      base: { body: { Role: 'worker', Availability: 'active' } },
      samples: [
        ...each({ Name: SUBJECT, Labels: LABELS, Role: 'worker', Availability: 'active' }),
        version,
      ],
    },
  ];
}

/** A stack is made of the bodies of other routes, so their samples are its samples. */
function stackRoute(fixtures: Fixtures): Route {
  const Spec = serviceSpec(fixtures);
  const wrap = (field: string, item: object) => ({ Spec: { [field]: [item] } });
  const service = (fields: object) => wrap('Services', { Key: SUBJECT, Spec, ...fields });
  const bodiesOf = (routes: readonly Route[], path: string) =>
    routes
      .filter((route) => route.path === path)
      .flatMap(({ base, samples }) =>
        samples.map(
          ({ context = {}, body = {} }) =>
            [context, { body }].reduce<Parts>(merged, base).body ?? {},
        ),
      );
  const others = [...networkRoutes(), ...objectRoutes(fixtures)];
  const specs = bodiesOf(others, '/services/create') as (typeof Spec)[];
  const objects = ['Networks', 'Secrets', 'Configs'].flatMap((field) =>
    bodiesOf(others, `/${field.toLowerCase()}/create`).map((body) => wrap(field, body)),
  );
  const DependsOn = [{ Key: 'absent', Condition: 'healthy', Optional: true }];
  const RegistryAuth = Buffer.from(JSON.stringify(REGISTRY_AUTH)).toString('base64url');
  const bodies = [
    { Only: [SUBJECT], Keep: [SUBJECT], ExternalVolumes: [SUBJECT], BaseRevision: 0, Timeout: 60 },
    { DryRun: true, Schedule: { Homes: { [SUBJECT]: [] }, NodeLabels: {} } },
    service({
      DependsOn,
      RegistryAuth,
      SidecarRegistryAuth: { side: RegistryAuth },
      LiteralLabels: [SUBJECT],
    }),
    ...['Secrets', 'Configs'].map((field) =>
      wrap(field, { Name: SUBJECT, Data: DATA, DataDigest: '' }),
    ),
    ...specs.map((spec) => service({ Spec: spec })),
    ...specs.map(({ TaskTemplate }) => service({ PreStart: [TaskTemplate.ContainerSpec] })),
    ...objects,
  ];
  return {
    path: '/stacks/:name/deploy',
    base: { body: service({}) },
    samples: [...new Map(bodies.map((body) => [JSON.stringify(body), { body }])).values()],
  };
}

function swarmRoutes({ address, joinToken, manager }: Fixtures): Route[] {
  const external = {
    Protocol: 'cfssl',
    URL: `https://${address}:1/sign1000`,
    Options: LABELS,
    CACert: '',
  };
  const spec = {
    Name: 'default',
    Labels: LABELS,
    Orchestration: { TaskHistoryRetentionLimit: 5 },
    Raft: {
      SnapshotInterval: 10_000,
      KeepOldSnapshots: 0,
      LogEntriesForSlowFollowers: 500,
      HeartbeatTick: 1,
      ElectionTick: 10,
    },
    Dispatcher: { HeartbeatPeriod: 5 * SECOND },
    TaskDefaults: { LogDriver: { Name: 'json-file', Options: { 'max-size': '1m', tag: 'tag' } } },
    DataPath: { Filter: 'enforce', Encryption: 'none' },
  };
  const ca = {
    NodeCertExpiry: 7_200 * SECOND,
    ExternalCAs: [external],
    SigningCACert: '',
    SigningCAKey: '',
    ForceRotate: 0,
  };
  const specSamples = (wrap: (fields: Record<string, unknown>) => Record<string, unknown>) => [
    ...each(spec, wrap),
    ...each(ca, (CAConfig) => wrap({ CAConfig })),
  ];
  const own = {
    ListenAddr: '0.0.0.0:2377',
    AdvertiseAddr: 'eth0:2377',
    DataPathAddr: 'eth0',
    Availability: 'active',
  };
  const join = { RemoteAddrs: [`${manager}:2377`], JoinToken: joinToken };
  const init = { ...own, DataPathPort: 4789, DefaultAddrPool: ['10.96.0.0/16'], SubnetSize: 24 };
  return [
    {
      path: '/swarm/join',
      base: { body: { ...own, ...join } },
      samples: each({ ...own, ...join }),
    },
    {
      path: '/swarm/init',
      base: { body: init },
      samples: [...each(init), ...specSamples((Spec) => ({ Spec }))],
    },
    // Last: a rotation of the CA changes the join token.
    {
      path: '/swarm/update',
      base: { body: { Name: 'default' } },
      samples: [{ query: { version: 1 } }, ...specSamples((fields) => fields)],
    },
  ];
}
