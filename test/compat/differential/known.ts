import { readFileSync } from 'node:fs';
import type { Known } from './compare.ts';

/** One known difference a line, with its exact requests, path and values, and a key of `reasons`. */
export const KNOWN_FILE = 'test/compat/differential/known.jsonl';

/** A row of docs/reference/api.md. */
export interface Reason {
  /** The requests that it affects; absent if the test setup causes it, not the product. */
  readonly where?: string;
  readonly reason: string;
}

/** Why differences are intended. */
export const reasons: Readonly<Record<string, Reason>> = {
  bodyFirst: {
    where: 'any request with a JSON body',
    reason: 'A body that is not a JSON object gets 400 before any other check.',
  },
  dataPath: {
    where: '`GET /swarm`, `GET /info`',
    reason: 'The swarm also has `Spec.DataPath` and `DataPathStatus`.',
  },
  wrongType: {
    where: 'any request with a JSON body',
    reason:
      'A value of the wrong type gets 400, with the field and the expected type. Docker uses the default for some, and names Go types for others.',
  },
  unknownFilter: {
    where: '`GET` with `filters`',
    reason: 'The error for an unknown filter names it.',
  },
  filterValue: {
    where: '`GET` with `filters`',
    reason: 'An invalid filter value gets 400. Docker returns 500 or an empty list.',
  },
  wording: {
    where:
      '`POST /services/create`, `POST /containers/create`, `POST /networks/create`, and requests with malformed parameters',
    reason: 'Some validation errors have the same status but different wording.',
  },
  missingOrUnsupported: {
    where: 'any request for a missing object or an unsupported feature',
    reason: 'The status is 404 or 501, where Docker sometimes returns 400, 409 or 500.',
  },
  unworkableSpec: {
    where:
      '`POST /services/create`, `POST /containers/create`, `POST /networks/create`, `POST /swarm/update`',
    reason:
      'A spec that cannot work is rejected. Docker accepts it, and then tasks fail or the value is ignored.',
  },
  untypedMount: {
    where: '`POST /services/create`, `POST /services/{id}/update`',
    reason:
      'A mount without `Type` whose `Source` is not an absolute path is a volume, with a warning. Docker stores a bind mount.',
  },
  ignoredOption: {
    where: '`POST /containers/create`, `POST /networks/create`',
    reason: 'An option without effect gets a warning. Docker accepts it silently.',
  },
  unknownAttribute: {
    where: '`POST /services/create`, `POST /services/{id}/update`, `GET /services/{id}`',
    reason: 'A constraint on an unknown node attribute gets a warning. Docker accepts it silently.',
  },
  oneElementList: {
    where: 'any request with a JSON body',
    reason: 'A string is accepted for a one-element list, and unused fields are not type-checked.',
  },
  filterWording: {
    where: '`GET /containers/json`',
    reason: 'The error for an invalid `status` or `health` filter lists the valid values.',
  },
  containerWording: {
    where: '`POST /containers/create`',
    reason:
      'Errors for invalid mounts, capabilities, addresses, ports and runtimes are worded differently.',
  },
  containerStatus: {
    where: '`POST /containers/create`',
    reason: 'An invalid configuration gets 400, where Docker sometimes returns 500.',
  },
  warningWording: {
    where: '`POST /containers/create`',
    reason: 'Warnings name the ignored field. Options that work get no warning.',
  },
  filterCase: {
    where: '`GET /containers/json`',
    reason: 'Values of the `status` filter are case-insensitive.',
  },
  existenceFirst: {
    where:
      '`POST /containers/{id}/attach`, `POST /images/{name}/push`, `PUT /volumes/{name}` and others, for a missing object',
    reason:
      'Existence is checked first. Attach answers with a plain error, and push with an error in its stream.',
  },
  nodeDescription: {
    where: '`GET /nodes`, `GET /nodes/{id}`',
    reason: '`Description` has the version and plugins of `swarmd`.',
  },
  immediateEndpoint: {
    where: '`GET /services`, `GET /tasks`',
    reason: '`Endpoint.Spec` has the mode even if the service has no network.',
  },
  defaultAddrPool: {
    where: '`GET /swarm`, `GET /info`',
    reason: '`DefaultAddrPool` is present even if it was not set.',
  },
  swarmDefaults: {
    where: '`POST /swarm/update`',
    reason:
      'Omitted `CAConfig`, `Dispatcher` and `Raft` fields get their defaults. Docker zeroes some.',
  },
  taskDefaults: {
    where: '`GET /swarm`',
    reason: '`Spec.TaskDefaults` shows the default log driver.',
  },
  specAsSent: {
    where: '`GET /services/{id}`',
    reason: '`Consistency` is returned, and empty `BindOptions` have their propagation.',
  },
  bridgeName: {
    where: '`GET /networks`, `GET /networks/{id}`',
    reason: 'The default bridge device is `swarm0`, so that it can coexist with `docker0`.',
  },
  gatewayIpv6: {
    where: '`GET /networks`, `GET /networks/{id}`',
    reason: '`swarm_gwbridge` has `EnableIPv6` if the host has IPv6.',
  },
  bridgeErrors: {
    where: '`POST /networks/create`',
    reason: 'A bridge with two subnets, or with `Ingress`, is rejected with a different error.',
  },
  enableIpv4: {
    where: '`GET /networks`, `GET /networks/{id}`',
    reason: '`EnableIPv4` is present in every API version.',
  },
  ipamConfig: {
    where: '`GET /networks`, `GET /networks/{id}`',
    reason: '`IPAM.Config` shows assigned gateways too, and the IPv6 subnet of `swarm_gwbridge`.',
  },
  networkStatus: {
    where: '`GET /networks`, `GET /networks/{id}`',
    reason: 'Swarm networks report subnet usage in `Status.IPAM`, as Docker does from API 1.52.',
  },
  subnetSize: {
    where: '`POST /networks/create`',
    reason: 'Node-local networks get subnets of a different size.',
  },
  emptyFilter: {
    where: '`GET` with `filters`',
    reason: 'An empty filter value matches everything.',
  },
  emptyEndpoint: {
    where: '`POST /containers/create`',
    reason: 'An empty `EndpointsConfig` entry gets the defaults. A static IP is checked at start.',
  },
  productLicense: {
    where: '`GET /info`',
    reason: '`ProductLicense` is an empty string where Docker omits it.',
  },
  bridgeNetfilter: {
    where: '`GET /info`',
    reason:
      '`BridgeNfIptables` and `BridgeNfIp6tables` are absent; swarm-ts does not depend on them.',
  },
  sizeRw: {
    where: '`GET /system/df`',
    reason: '`SizeRw` is present even if it is 0.',
  },
  ownComponents: {
    where: '`GET /containers/{id}/json`, `GET /images/{name}/json`, `GET /info`, `GET /version`',
    reason:
      'File paths, drivers and components are those of swarm-ts, and `MaskedPaths` is longer.',
  },
  emptyValues: {
    where: 'any request',
    reason:
      'An empty list or map may be `null`, empty or absent where Docker uses another of the three.',
  },
  manifestDescriptor: {
    where: '`GET /containers/json`, `GET /containers/{id}/json`, `GET /images/json`',
    reason: 'Manifest descriptors are present, as in Docker from API 1.48.',
  },
  infoExtensions: {
    where: '`GET /info`',
    reason: '`Swarm` has the version and feature level extensions.',
  },
  unknownScope: {
    where: '`POST /networks/create`',
    reason: 'A bridge with an unknown `Scope` is local. Docker stores the word.',
  },
  shortVolumeName: {
    where: '`POST /volumes/create`',
    reason: 'A name of one character is accepted.',
  },
  hostsFile: {
    where: '`/etc/hosts`',
    reason:
      "`fe00::0` and `ff00::0` are written without the last zero, and links follow the container's own entry.",
  },
  resolver: {
    where: '`/etc/resolv.conf`',
    reason:
      'On a host with only loopback name servers, the default bridge uses the embedded DNS server. The network mode `none` has no name server.',
  },
  consoleDevice: {
    where: 'the device cgroup',
    reason: "The host's console (`c 5:1`) is not allowed.",
  },
  privateMounts: {
    where: 'mounts',
    reason:
      "The root filesystem and volumes are private mounts. In Docker they are slaves of the daemon's.",
  },
  mtab: {
    where: '`/etc/mtab`',
    reason: 'It exists only if the image has it. Docker adds a link to `/proc/mounts`.',
  },
  unlimitedSwap: {
    where: '`POST /containers/{id}/update`',
    reason: '`MemorySwap: -1` lifts the limit in the cgroup. Docker leaves it.',
  },
  pairedAddresses: {
    where: 'a static IPv6 address on a dual-stack bridge',
    reason: 'The IPv4 address gets the same host number.',
  },
};

export function readKnown(): Known[] {
  const lines = readFileSync(KNOWN_FILE, 'utf8').split('\n').filter(Boolean);
  return lines.map((line) => JSON.parse(line) as Known);
}
