// Dependencies point one way (docs/architecture.md has the picture). `npm run lint` runs these rules, and
// test/unit/architecture shows for each of them that a module which breaks it is found.
const OWN = [
  'common',
  'dashboard',
  'manager',
  'netdriver',
  'proto',
  'swarmctl',
  'swarmd',
  'test',
  'worker',
];

// What each module may use of the others. What is not listed is forbidden.
const MAY_USE = {
  common: ['proto'],
  dashboard: ['common'],
  manager: ['common', 'proto'],
  netdriver: ['common', 'proto'],
  worker: ['common', 'netdriver', 'proto'],
  swarmd: ['common', 'manager', 'netdriver', 'proto', 'worker'],
  swarmctl: ['common'],
};

// By module, its layers and their directories, lowest first. The files in a module's root are above them all.
const LAYERS = require('./test/unit/architecture/layers.json');

const MANAGER_IO = [
  '(consensus|rpc|server)/',
  'access/ca/',
  'cluster/(backup|startup)/',
  'health/alerts/delivery/post-webhook\\.ts$',
  'nodes/dispatcher/',
  'workloads/logbroker/',
];

// Pure code: it opens no file, socket or process.
const DECIDES = [
  'common/async/token-bucket\\.ts$',
  'common/net/(cidr|dual-stack|ipv4)\\.ts$',
  // All of manager/ but these, so that a new feature is covered.
  `manager/(?!(${MANAGER_IO.join('|')}))`,
  'netdriver/gossip/(gossip|liveness/failure-detector|sync/first-syncs|tables/(intake|network-membership|tables|tombstone-gc))\\.ts$',
  'netdriver/(balancer|overlay)/plan\\.ts$',
  'netdriver/resolver/(answer|last-known-names|name-table|messages)\\.ts$',
  'swarmd/diagnostics/trace/(causes|delivery|drops|losses|path|services|verdict)\\.ts$',
];

// A file that needs one function of such a module that reads nothing of the world.
const DECIDES_WITH = {
  'common/net/cidr.ts': 'net', // isIPv6
};

const IO_BUILTINS = [
  ...[
    'child_process',
    'cluster',
    'dgram',
    'dns',
    'fs',
    'http',
    'http2',
    'https',
    'inspector',
    'net',
    'os',
  ],
  ...['process', 'readline', 'timers', 'tls', 'worker_threads'],
];
const IO_PACKAGES = [
  ...['@chainsafe', '@grpc', '@libp2p', 'fastify', 'koffi', 'level', 'libp2p', 'pino'],
  ...['prom-client', 'undici'],
];

const onlyAllowed = ([module, allowed]) => ({
  name: `${module}-uses-only-its-layer`,
  comment: `${module} may use ${allowed.join(', ')} and nothing else of this repository.`,
  severity: 'error',
  from: { path: `^${module}/` },
  to: { path: `^(${OWN.filter((m) => m !== module && !allowed.includes(m)).join('|')})/` },
});

const throughIndex = (module) => ({
  name: `${module}-only-through-its-index`,
  comment: `What other modules need of ${module} is exported by ${module}/index.ts.`,
  severity: 'error',
  from: { pathNot: `^(${module}|test)/` },
  // The relay is a process of its own, which is small since it loads nothing else.
  to: { path: `^${module}/`, pathNot: `^${module}/index\\.ts$|^netdriver/relay/run\\.ts$` },
});

const noUpwardImport = ([module, layers]) =>
  Object.entries(layers).map(([name, directories], index, all) => ({
    name: `no-upward-import-from-${module}-${name}`,
    comment: `Inside ${module}/, imports point to the same layer or a lower one.`,
    severity: 'error',
    from: { path: `^${module}/(${directories.join('|')})/` },
    to: {
      path: `^${module}/`,
      pathNot: all.slice(0, index + 1).map(([, lower]) => `^${module}/(${lower.join('|')})/`),
    },
  }));

// Every folder and file of DECIDES, then those of DECIDES_WITH without the module that each may use.
const noIo = [[undefined, undefined], ...Object.entries(DECIDES_WITH)].map(([file, allowed]) => ({
  name: file ? `pure-code-does-no-io-but-${allowed}` : 'pure-code-does-no-io',
  comment: 'Code that decides gets clock, randomness, network, disk and kernel passed in.',
  severity: 'error',
  from: file
    ? { path: `^${file}$` }
    : { path: `^(${DECIDES.join('|')})`, pathNot: `^(${Object.keys(DECIDES_WITH).join('|')})$` },
  to: {
    path: [
      `^(${IO_BUILTINS.filter((m) => m !== allowed).join('|')})(/|$)`,
      `^node_modules/(${IO_PACKAGES.join('|')})/`,
    ],
  },
}));

module.exports = {
  forbidden: [
    {
      name: 'no-circular',
      comment: 'Files that import each other, even for types, are one module.',
      severity: 'error',
      from: {},
      to: { circular: true },
    },
    {
      name: 'no-unresolved',
      severity: 'error',
      from: {},
      to: { couldNotResolve: true },
    },
    {
      name: 'no-undeclared-package',
      comment: 'A package used at run time is one of the dependencies of package.json.',
      severity: 'error',
      from: {},
      to: { dependencyTypes: ['npm-no-pkg', 'npm-unknown', 'npm-dev'] },
    },
    {
      name: 'no-dead-module',
      comment: 'Nothing that a program runs leads to this module.',
      severity: 'error',
      from: { path: '^(swarmd|swarmctl)/main\\.ts$' },
      to: {
        path: '^(common|manager|netdriver|swarmctl|swarmd|worker)/',
        // Programs begin with their main.ts. Raft is reached as the package that it is.
        pathNot:
          '^(swarmd|swarmctl)/main\\.ts$|/(fallback|fs-helper|grep|relay|transfer)-main\\.ts$|^manager/raft/',
        reachable: false,
      },
    },
    ...Object.entries(MAY_USE).map(onlyAllowed),
    ...['manager', 'worker', 'netdriver'].map(throughIndex),
    {
      name: 'raft-depends-on-nothing',
      comment: 'The Raft core is a package of its own, usable without the rest.',
      severity: 'error',
      from: { path: '^manager/raft/' },
      to: { pathNot: '^manager/raft/' },
    },
    {
      name: 'raft-only-through-its-index',
      severity: 'error',
      from: { pathNot: '^(manager/raft|test)/' },
      to: {
        path: '^manager/raft/',
        pathNot: '^manager/raft/(dist/index\\.d?\\.?[jt]s|index\\.ts)$',
      },
    },
    ...Object.entries(LAYERS).flatMap(noUpwardImport),
    ...noIo,
    {
      name: 'dashboard-runs-in-a-browser',
      comment: 'A browser has none of the modules of Node.js.',
      severity: 'error',
      from: { path: '^dashboard/' },
      to: { dependencyTypes: ['core'] },
    },
    {
      name: 'store-knows-only-types-of-consensus',
      severity: 'error',
      from: { path: '^manager/(store|workloads/(allocator|orchestrator|scheduler))/' },
      to: {
        path: '^manager/(access/ca|consensus|workloads/logbroker)/',
        pathNot: '^manager/consensus/types\\.ts$',
      },
    },
  ],
  options: {
    doNotFollow: { path: 'node_modules|proto/gen|manager/raft/dist' },
    exclude: { path: '^dist/' },
    // Imports of types count: they, too, say what a module knows of another.
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.json' },
    enhancedResolveOptions: {
      exportsFields: ['exports'],
      conditionNames: ['import', 'node', 'types'],
    },
  },
};
