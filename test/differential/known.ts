import type { Known } from './compare.ts';

/** A row of docs/reference/api.md. */
export interface Intended extends Known {
  /** The requests that it affects; undefined if the test setup causes it, not the product. */
  readonly where: string | undefined;
}

const ABSENT = /^(undefined|null|""|0|\[\]|\{\})$/;

/** What is asked: bodies, and how answers tell that something is wrong. */
const requests: readonly Intended[] = [
  {
    request:
      / with (no|empty) body| with (null|a list|cut JSON|bad JSON|two objects|text|no content type|a charset) /,
    path: /^(message|status)$/,
    ours: /^"(400 )?(invalid JSON|un(expected|supported))/,
    where: 'any request with a JSON body',
    reason: 'A body that is not a JSON object gets 400 before any other check.',
  },
  {
    path: /^(message|status)$/,
    ours: /^"(400 )?invalid JSON: [\w.[\]/-]+ must be /,
    where: 'any request with a JSON body',
    reason:
      'A value of the wrong type gets 400, with the field and the expected type. Docker uses the default for some, and names Go types for others.',
  },
  {
    path: /^message$/,
    theirs: /^"(error reading volume filters: )?invalid (value for )?filter/,
    ours: /^"invalid filter/,
    where: '`GET` with `filters`',
    reason: 'The error for an unknown filter names it.',
  },
  {
    request: /^GET \/\S+ \{/,
    path: /^status$/,
    theirs: /^"(200|500 )/,
    ours: /^"400 (Invalid [\w-]+ filter: '|invalid|failed to parse)/,
    where: '`GET` with `filters`',
    reason: 'An invalid filter value gets 400. Docker returns 500 or an empty list.',
  },
  {
    path: /^message$/,
    theirs:
      /strconv|base64|cannot unmarshal|malformed|mismatched|plugin|ingress network|only one service mode|unsupported runtime|expanding hostname|"invalid (name|protocol|cpu value|CredentialSpec|Config)/,
    where:
      '`POST /services/create`, `POST /containers/create`, `POST /networks/create`, and requests with malformed parameters',
    reason: 'Some validation errors have the same status but different wording.',
  },
  {
    path: /^status$/,
    theirs: /^"(400|409|500) /,
    ours: /^"4\d\d .*(not found|pre-defined|from a driver|one operator)|^"501 /,
    where: 'any request for a missing object or an unsupported feature',
    reason: 'The status is 404 or 501, where Docker sometimes returns 400, 409 or 500.',
  },
  {
    path: /^status$/,
    theirs: /^"(20[01]|0)"$/,
    ours: /^"(400|501) (a swarm network cannot|invalid (container|device|mount|signal|specification|tmpfs|user|bind|DNS|hostname|Privileges|placement|generic|pool|com.docker)|unknown templating|bad format|Minimum memory|error looking up volume plugin|.* is not a valid domain|ContainerSpec|TaskSpec|EndpointSpec|sysctl|ulimit|Decoding seccomp|could not parse|the election tick)|^"404 configuration network /,
    where:
      '`POST /services/create`, `POST /containers/create`, `POST /networks/create`, `POST /swarm/update`',
    reason:
      'A spec that cannot work is rejected. Docker accepts it, and then tasks fail or the value is ignored.',
  },
  {
    request: /Mounts\.0\.Type: (absent|null|zero) /,
    path: /^Warnings\.\d+$|\.Mounts\.\d+\.Type$/,
    ours: /^"(volume"|A mount without Type)/,
    where: '`POST /services/create`, `POST /services/{id}/update`',
    reason:
      'A mount without `Type` whose `Source` is not an absolute path is a volume, with a warning. Docker stores a bind mount.',
  },
  {
    path: /^Warnings?\b/,
    ours: /ignored|turns encryption on/,
    where: '`POST /containers/create`, `POST /networks/create`',
    reason: 'An option without effect gets a warning. Docker accepts it silently.',
  },
  {
    path: /^status$/,
    theirs: /^"400 invalid JSON: json: cannot unmarshal/,
    ours: /^"20[01]"$/,
    where: 'any request with a JSON body',
    reason: 'A string is accepted for a one-element list, and unused fields are not type-checked.',
  },
];

/** Where a request is wrong in two ways, or its words are not those of Docker. */
const wording: readonly Intended[] = [
  {
    path: /^message$/,
    theirs: /^"(unrecognized filter value|invalid filter 'status)/,
    ours: /^"Invalid (health|status) filter: '/,
    where: '`GET /containers/json`',
    reason: 'The error for an invalid `status` or `health` filter lists the valid values.',
  },
  {
    request: /^container /,
    path: /^message$/,
    theirs:
      /^"(invalid (mount config|Cap(Add|Drop)|config for network|port)|bad format for add-host|unknown or invalid runtime)/,
    ours: /^"(invalid (mount|specification|capability|MAC|IP|port)|unknown or invalid runtime)/,
    where: '`POST /containers/create`',
    reason:
      'Errors for invalid mounts, capabilities, addresses, ports and runtimes are worded differently.',
  },
  {
    request: /^container /,
    path: /^status$/,
    theirs: /^"500 /,
    ours: /^"400 /,
    where: '`POST /containers/create`',
    reason: 'An invalid configuration gets 400, where Docker sometimes returns 500.',
  },
  {
    request: /^container /,
    path: /^Warnings\.\d+$/,
    theirs:
      /^"(Your kernel does not support Block I|The container-wide MacAddress|OOM killer is disabled)/,
    where: '`POST /containers/create`',
    reason: 'Warnings name the ignored field. Options that work get no warning.',
  },
  {
    request: /"status":\{"CREATED"/,
    path: /^status$/,
    where: '`GET /containers/json`',
    reason: 'Values of the `status` filter are case-insensitive.',
  },
  {
    request: / of nothing > /,
    path: /^(message|status)?$/,
    where:
      '`POST /containers/{id}/attach`, `POST /images/{name}/push`, `PUT /volumes/{name}` and others, for a missing object',
    reason:
      'Existence is checked first. Attach answers with a plain error, and push with an error in its stream.',
  },
];

const swarm: readonly Intended[] = [
  {
    request: /\/nodes/,
    path: /^((manager|worker)\.)?(Description\.|Status\.Addr$)/,
    where: '`GET /nodes`, `GET /nodes/{id}`',
    reason: '`Description` has the version and plugins of `swarmd`.',
  },
  {
    request: /\/(services|tasks)/,
    path: /(^|\.)Endpoint\.(Ports|Spec|VirtualIPs)\b/,
    theirs: ABSENT,
    where: '`GET /services`, `GET /tasks`',
    reason: 'A new service has its `Endpoint` ports and VIPs immediately.',
  },
  {
    request: /\/(swarm|info)$/,
    path: /(^|\.)DefaultAddrPool(\.0)?$/,
    theirs: ABSENT,
    where: '`GET /swarm`, `GET /info`',
    reason: '`DefaultAddrPool` is present even if it was not set.',
  },
  {
    request: /^swarm .*GET \/swarm$/,
    path: /^Spec\.(CAConfig(\.NodeCertExpiry)?|Dispatcher(\.HeartbeatPeriod)?|Raft\.(ElectionTick|HeartbeatTick|SnapshotInterval|LogEntriesForSlowFollowers))$/,
    theirs: ABSENT,
    where: '`POST /swarm/update`',
    reason:
      'Omitted `CAConfig`, `Dispatcher` and `Raft` fields get their defaults. Docker zeroes some.',
  },
  {
    request: /^swarm TaskDefaults.*GET \/swarm$/,
    path: /^Spec\.TaskDefaults\b/,
    theirs: ABSENT,
    where: '`GET /swarm`',
    reason: '`Spec.TaskDefaults` shows the default log driver.',
  },
  {
    request: /^service .*GET \/services/,
    path: /\.Mounts\.\d+\.(Consistency|BindOptions)\b|\.Resources\.Limits\b|\.JobIteration\b/,
    where: '`GET /services/{id}`',
    reason: 'Mount options are returned as sent, and negative limits as unset.',
  },
];

const networks: readonly Intended[] = [
  {
    request: /GET \/networks/,
    path: /Options\.com\.docker\.network\.bridge\.name$/,
    ours: /^"swarm0"$/,
    where: '`GET /networks`, `GET /networks/{id}`',
    reason: 'The default bridge device is `swarm0`, so that it can coexist with `docker0`.',
  },
  {
    request: /GET \/networks/,
    path: /^<generated name>\.EnableIPv6$/,
    ours: /^true$/,
    where: '`GET /networks`, `GET /networks/{id}`',
    reason: '`swarm_gwbridge` has `EnableIPv6` if the host has IPv6.',
  },
  {
    request: /^bridge (IPAM: .*203\.0\.113\.0.*203|Ingress: true)/,
    path: /^(message|status)$/,
    where: '`POST /networks/create`',
    reason: 'A bridge with two subnets, or with `Ingress`, is rejected with a different error.',
  },

  {
    request: /\/networks/,
    path: /(^|\.)EnableIPv4$/,
    theirs: /^undefined$/,
    where: '`GET /networks`, `GET /networks/{id}`',
    reason: '`EnableIPv4` is present in every API version.',
  },
  {
    request: /\/networks/,
    path: /(^|\.)(Driver|IPAM\.(Driver|Config|Options)\b.*|Options\b.*|Peers\b.*)$/,
    theirs: ABSENT,
    where: '`GET /networks`, `GET /networks/{id}`',
    reason: 'A new swarm network has its driver, subnet and gateway immediately.',
  },
  {
    request: /\/networks/,
    path: /(^|\.)Status\.IPAM\./,
    theirs: /^undefined$/,
    where: '`GET /networks`, `GET /networks/{id}`',
    reason: 'Swarm networks report subnet usage in `Status.IPAM`, as Docker does from API 1.52.',
  },
  {
    request: /\/networks/,
    path: /(^|\.)IPAM\.(Config\.0\.Subnet|Options\.com\.docker\.network\.ipam\.serial)$/,
    theirs: /^"(<address>\/\d+|true)"$/,
    where: '`POST /networks/create`',
    reason: 'Node-local networks get subnets of a different size.',
  },
];

const containers: readonly Intended[] = [
  {
    request: /"":true/,
    where: '`GET` with `filters`',
    reason: 'An empty filter value matches everything.',
  },
  {
    request:
      /EndpointsConfig(\.shared-bridge)?: (typical|upper case|null|\{"nothing":\{\}\}) > |IPAMConfig: \{"IPv4Address":"198/,
    path: /^(status$|NetworkSettings\.Networks\.)/,
    where: '`POST /containers/create`',
    reason: 'An empty `EndpointsConfig` entry gets the defaults. A static IP is checked at start.',
  },
  {
    request: /NetworkMode: "host" > GET/,
    path: /^Config\.Hostname$/,
    where: undefined,
    reason: 'The two labs have different host names.',
  },
  {
    request: /GET \/info$/,
    path: /^ProductLicense$/,
    theirs: ABSENT,
    where: '`GET /info`',
    reason: '`ProductLicense` is an empty string where Docker omits it.',
  },
  {
    request: /GET \/info$/,
    path: /^BridgeNfIp6?tables$/,
    theirs: /boolean/,
    where: '`GET /info`',
    reason:
      '`BridgeNfIptables` and `BridgeNfIp6tables` are absent; swarm-ts does not depend on them.',
  },
  {
    request: /GET \/(images\/json|system\/df)/,
    path: /(^|\.)bench:latest\./,
    where: undefined,
    reason: 'The Docker lab has one more image.',
  },
  {
    request: /GET \/system\/df$/,
    path: /\.SizeRw$/,
    theirs: /^undefined$/,
    where: '`GET /system/df`',
    reason: '`SizeRw` is present even if it is 0.',
  },

  {
    request: /^container |GET \/(containers|images|system|info|version)/,
    path: /(^|\.)((Resolv|Hostname|Hosts|Log|Conf)+Path|(Storage|Graph)?Driver(Status)?|MaskedPaths|NetworkID|GwPriority|Plugins|RegistryConfig|Runtimes|Components)\b/,
    where: '`GET /containers/{id}/json`, `GET /images/{name}/json`, `GET /info`, `GET /version`',
    reason:
      'File paths, drivers and components are those of swarm-ts, and `MaskedPaths` is longer.',
  },
];

/** Differences that are meant, each with the reason. */
export const known: readonly Intended[] = [
  ...requests,
  ...wording,
  ...swarm,
  ...networks,
  ...containers,
  {
    theirs: /^(null|undefined|\[\]|\{\})$/,
    ours: /^(null|undefined|\[\]|\{\})$/,
    where: 'any request',
    reason:
      'An empty list or map may be `null`, empty or absent where Docker uses another of the three.',
  },
];

/** What is missing when the API is asked without the other parts of a manager. */
export const knownInProcess: readonly Known[] = [
  {
    request: /^GET \/nodes \{"membership":/,
    path: /^manager\./,
    reason: 'Docker had the first manager as pending for a moment, when its answers were recorded',
  },
  {
    request: /^swarm minimal > GET/,
    path: /^Spec\.(CAConfig|Dispatcher|Orchestration|Raft)\./,
    ours: /^(0|undefined)$/,
    reason: 'the bench has made the cluster by hand, without defaults',
  },
  {
    request: /^overlay Driver: .* > GET \/networks/,
    path: /^IPAM\.Config\.0\.(Gateway|Subnet)$/,
    ours: /^undefined$/,
    reason: 'the bench has no pools for networks of one node',
  },
  {
    path: /^([\w-]+\.)?(Endpoint|JobStatus|ManagerStatus|TLSInfo)\b/,
    reason: 'allocator, orchestrator and Raft fill it in',
  },
  {
    path: /^([\w-]+\.)?(ID|SubnetSize|DataPathPort|Spec\.Labels(\.zone)?)$/,
    ours: /^("cluster1"|"node.*"|0|undefined|"host1")$/,
    reason: 'the bench has made the cluster and its node by hand',
  },
];
