import type { Known } from './compare.ts';

const ABSENT = /^(undefined|null|""|0|\[\]|\{\})$/;

/** What is asked: bodies, and how answers tell that something is wrong. */
const requests: readonly Known[] = [
  {
    request:
      / with (no|empty) body| with (null|a list|cut JSON|bad JSON|two objects|text|no content type|a charset) /,
    path: /^(message|status)$/,
    ours: /^"(400 )?(invalid JSON|un(expected|supported))/,
    reason: 'A body that is no JSON object is refused before anything else is looked at.',
  },
  {
    path: /^(message|status)$/,
    ours: /^"(400 )?invalid JSON: [\w.[\]/-]+ must be /,
    reason:
      'A value that a field cannot have is refused, and the message names the field and what it may be. ' +
      'Docker takes some of them as the default, and names types of Go for others.',
  },
  {
    path: /^message$/,
    theirs: /^"(error reading volume filters: )?invalid (value for )?filter/,
    ours: /^"invalid filter/,
    reason: 'Messages about filters name the one that is wrong.',
  },
  {
    request: /^GET \/\S+ \{/,
    path: /^status$/,
    theirs: /^"(200|500 )/,
    ours: /^"400 (Invalid [\w-]+ filter: '|invalid|failed to parse)/,
    reason: 'A word that a filter cannot have gets status 400; Docker has 500 or an empty list.',
  },
  {
    path: /^message$/,
    theirs:
      /strconv|base64|cannot unmarshal|malformed|mismatched|plugin|ingress network|only one service mode|unsupported runtime|expanding hostname|"invalid (name|protocol|cpu value|CredentialSpec|Config)/,
    reason: 'Some messages have other words than those of Docker, with the same status.',
  },
  {
    path: /^status$/,
    theirs: /^"(400|409|500) /,
    ours: /^"4\d\d .*(not found|pre-defined|from a driver|one operator)|^"501 /,
    reason:
      'What is not there has status 404, and what is not supported 501; Docker has 400 or 500 for some of it.',
  },
  {
    path: /^status$/,
    theirs: /^"(20[01]|0)"$/,
    ours: /^"(400|501) (a swarm network cannot|invalid (container|device|mount|signal|specification|tmpfs|user|bind|DNS|hostname|Privileges|placement|generic|pool|com.docker)|unknown templating|bad format|Minimum memory|error looking up volume plugin|.* is not a valid domain|ContainerSpec|TaskSpec|EndpointSpec|sysctl|ulimit|Decoding seccomp|could not parse|the election tick)|^"404 configuration network /,
    reason:
      'What could not work is refused at once; Docker accepts it, and tasks fail or it does nothing.',
  },
  {
    path: /^Warnings?\b/,
    ours: /ignored|turns encryption on/,
    reason: 'An option without effect gets a warning; Docker accepts it silently.',
  },
  {
    path: /^status$/,
    theirs: /^"400 invalid JSON: json: cannot unmarshal/,
    ours: /^"20[01]"$/,
    reason:
      'One string is taken for a list of one word, and fields without a meaning here are not read.',
  },
];

/** Where a request is wrong in two ways, or its words are not those of Docker. */
const wording: readonly Known[] = [
  {
    path: /^message$/,
    theirs: /^"(unrecognized filter value|invalid filter 'status)/,
    ours: /^"Invalid (health|status) filter: '/,
    reason: 'Messages about filters name the words that there are.',
  },
  {
    request: /^container /,
    path: /^message$/,
    theirs:
      /^"(invalid (mount config|Cap(Add|Drop)|config for network|port)|bad format for add-host|unknown or invalid runtime)/,
    ours: /^"(invalid (mount|specification|capability|MAC|IP|port)|unknown or invalid runtime)/,
    reason: 'Messages about a container name the value that is wrong, in other words than Docker.',
  },
  {
    request: /^container /,
    path: /^status$/,
    theirs: /^"500 /,
    ours: /^"400 /,
    reason:
      'A container that cannot be as it is described gets status 400; Docker has 500 for some.',
  },
  {
    request: /^container /,
    path: /^Warnings\.\d+$/,
    theirs:
      /^"(Your kernel does not support Block I|The container-wide MacAddress|OOM killer is disabled)/,
    reason: 'Warnings name the field that has no effect; nothing is said of what works.',
  },
  {
    request: /"status":\{"CREATED"/,
    path: /^status$/,
    reason: 'The words of a filter are taken in any case.',
  },
  {
    request: / of nothing > /,
    path: /^(message|status)?$/,
    reason:
      'That something is not there is said before anything else is looked at, by attach as a plain answer. There are ' +
      'no volumes of the swarm. A push is refused in its stream.',
  },
];

const swarm: readonly Known[] = [
  {
    request: /\/nodes/,
    path: /^((manager|worker)\.)?(Description\.|Status\.Addr$)/,
    reason: 'Nodes tell the plugins and the release of `swarmd`, not those of Docker.',
  },
  {
    request: /\/(services|tasks)/,
    path: /(^|\.)Endpoint\.(Ports|Spec|VirtualIPs)\b/,
    theirs: ABSENT,
    reason: 'A new service is shown with its ports and addresses as soon as it has them.',
  },
  {
    request: /\/(swarm|info)$/,
    path: /(^|\.)DefaultAddrPool(\.0)?$/,
    theirs: ABSENT,
    reason: 'The pool that addresses are taken from is shown also when nobody chose one.',
  },
  {
    request: /^swarm .*GET \/swarm$/,
    path: /^Spec\.(CAConfig(\.NodeCertExpiry)?|Dispatcher(\.HeartbeatPeriod)?|Raft\.(ElectionTick|HeartbeatTick|SnapshotInterval|LogEntriesForSlowFollowers))$/,
    theirs: ABSENT,
    reason: 'What a swarm spec leaves out has its default; with Docker, some of it becomes zero.',
  },
  {
    request: /^swarm TaskDefaults.*GET \/swarm$/,
    path: /^Spec\.TaskDefaults\b/,
    theirs: ABSENT,
    reason: 'The log driver that tasks have by default is shown.',
  },
  {
    request: /^service .*GET \/services/,
    path: /\.Mounts\.\d+\.(Consistency|BindOptions)\b|\.Resources\.Limits\b|\.JobIteration\b/,
    reason: 'Options of mounts are shown as they were sent, and limits below zero as none.',
  },
];

const networks: readonly Known[] = [
  {
    request: /GET \/networks/,
    path: /Options\.com\.docker\.network\.bridge\.name$/,
    ours: /^"swarm0"$/,
    reason: 'The default bridge is the device `swarm0`, so that both can be on one machine.',
  },
  {
    request: /GET \/networks/,
    path: /^<generated name>\.EnableIPv6$/,
    ours: /^true$/,
    reason:
      'The gateway bridge, whose name looks like a generated one, has IPv6 where the host has it.',
  },
  {
    request: /^bridge (IPAM: .*203\.0\.113\.0.*203|Ingress: true)/,
    path: /^(message|status)$/,
    reason: 'A bridge with two subnets, and one for ingress, are refused for another reason.',
  },

  {
    request: /\/networks/,
    path: /(^|\.)EnableIPv4$/,
    theirs: /^undefined$/,
    reason: 'Fields that came after version 1.45 are there, whatever version a client asks for.',
  },
  {
    request: /\/networks/,
    path: /(^|\.)(Driver|IPAM\.(Driver|Config|Options)\b.*|Options\b.*|Peers\b.*)$/,
    theirs: ABSENT,
    reason:
      'A new network of the swarm is shown with its driver, subnet and gateway at once; Docker adds ' +
      'them a moment later.',
  },
  {
    request: /\/networks/,
    path: /(^|\.)Status\.IPAM\./,
    theirs: /^undefined$/,
    reason: 'A network of the swarm tells how full its subnets are, as Docker does from 1.52 on.',
  },
  {
    request: /\/networks/,
    path: /(^|\.)IPAM\.(Config\.0\.Subnet|Options\.com\.docker\.network\.ipam\.serial)$/,
    theirs: /^"(<address>\/\d+|true)"$/,
    reason: 'Networks of one node take their subnets from pools of other sizes.',
  },
];

const containers: readonly Known[] = [
  {
    request: /"":true/,
    reason: 'A filter without a word finds everything.',
  },
  {
    request:
      /EndpointsConfig(\.shared-bridge)?: (typical|upper case|null|\{"nothing":\{\}\}) > |IPAMConfig: \{"IPv4Address":"198/,
    path: /^(status$|NetworkSettings\.Networks\.)/,
    reason:
      'Endpoints without settings are taken as they are by default. Whether a network has the address ' +
      'that a container wants is looked at when it starts.',
  },
  {
    request: /NetworkMode: "host" > GET/,
    path: /^Config\.Hostname$/,
    reason: 'Hosts of the two labs have other names.',
  },
  {
    request: /GET \/info$/,
    path: /^ProductLicense$/,
    theirs: ABSENT,
    reason: '`ProductLicense` is an empty string where Docker omits it.',
  },
  {
    request: /GET \/info$/,
    path: /^BridgeNfIp6?tables$/,
    theirs: /boolean/,
    reason: 'Nothing here depends on whether the kernel shows bridged packets to iptables.',
  },
  {
    request: /GET \/(images\/json|system\/df)/,
    path: /(^|\.)bench:latest\./,
    reason: 'The lab of the other engine has one more image.',
  },
  {
    request: /GET \/system\/df$/,
    path: /\.SizeRw$/,
    theirs: /^undefined$/,
    reason: 'The size of a container is there also when it is zero.',
  },

  {
    request: /^container |GET \/(containers|images|system|info|version)/,
    path: /(^|\.)((Resolv|Hostname|Hosts|Log|Conf)+Path|(Storage|Graph)?Driver(Status)?|MaskedPaths|NetworkID|GwPriority|Plugins|RegistryConfig|Runtimes|Components)\b/,
    reason:
      'Containers have files and layers in other places, and more paths of /proc and /sys are masked.',
  },
];

/** Differences that are meant, each with the reason. */
export const known: readonly Known[] = [
  ...requests,
  ...wording,
  ...swarm,
  ...networks,
  ...containers,
  {
    theirs: /^(null|undefined|\[\]|\{\})$/,
    ours: /^(null|undefined|\[\]|\{\})$/,
    reason:
      'An empty list or map may be `null`, empty or absent where Docker has another of the three.',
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
