import { CREATE, type Tested, UPDATE, within } from './claim.ts';

/** Fields of containers, images, volumes and local networks whose effect no probe observes. */
export const testedInNode: Tested = {
  'unit/swarmd/api/containers': {
    'a link is removed, and not the container': { 'DELETE /containers/{id}': '?link' },
    'sizes are counted for those who ask': {
      'GET /containers/json': '?size',
      'GET /containers/{id}/json': '?size',
    },
    'pruning removes what has ended': { 'POST /containers/prune': '?filters' },
  },
  'unit/swarmd/api/streams': {
    'wait: the head comes at once and the body with the end': {
      'POST /containers/{id}/wait': '?condition',
    },
    'events: what happens now, what happened since, and an end': {
      'GET /events': '?filters ?since ?until',
    },
  },
  'unit/swarmd/api/images': {
    'the list and its filters': { 'GET /images/json': '?filters' },
    'the manifest of an image comes when it is asked for, as docker 29 does': {
      'GET /images/json': '?manifests',
      'GET /images/{name}/json': '?manifests',
    },
    'archives go in and out': { 'GET /images/get': '?names' },
    'an image is here for one platform': {
      'DELETE /images/{name}': '?platforms',
      'GET /images/get': '?platform',
      'GET /images/{name}/get': '?platform',
      'GET /images/{name}/history': '?platform',
      'GET /images/{name}/json': '?platform',
      'POST /images/{name}/push': '?platform',
      'POST /images/load': '?platform',
    },
    'pulling: progress as JSON lines, with the credentials of the header': {
      'POST /images/create': '?fromImage',
    },
    'pushing: progress and failures as JSON lines, with the credentials of the header': {
      'POST /images/{name}/push': '?tag',
    },
    'pruning takes what the filters say, and with old clients all volumes': {
      'POST /images/prune': '?filters',
      'POST /volumes/prune': '?filters',
    },
    'disk usage': { 'GET /system/df': '?type', 'GET /images/json': '?shared-size' },
    'a login is tried by the engine': { 'POST /auth': 'password serveraddress username' },
  },
  'unit/swarmd/api/newer-versions': {
    'disk usage has totals by type from API 1.52 on': { 'GET /system/df': '?verbose' },
  },
  'unit/swarmd/api/build': {
    'a quiet build says the id alone, and why it failed': { 'POST /build': '?q' },
    'the cache stays where a filter does not mean it': { 'POST /build/prune': '?filters' },
  },
  'unit/swarmd/api/networks': {
    'inspecting: by id, name, prefix and scope': { 'GET /networks/{id}': '?scope' },
    'inspecting where the network is present shows its endpoints, and services if asked': {
      'GET /networks/{id}': '?verbose',
    },
    'pruning removes what nobody uses': { 'POST /networks/prune': '?filters' },
  },
  'unit/worker/engine/build': {
    'has an option for everything that was asked for, and no others': {
      'POST /build':
        '?cpuperiod ?cpuquota ?cpusetcpus ?cpushares ?memory ?memswap ?networkmode ?nocache ?shmsize',
    },
    'pulls a base image that is here for another platform only': {
      'POST /build': '?platform ?pull',
    },
  },
  'unit/worker/engine/streams': {
    'gives an attached client output and takes its input, as docker run -i does': {
      [CREATE]: 'OpenStdin StdinOnce',
      'POST /containers/{id}/attach': '?stderr ?stdin ?stdout ?stream',
    },
    'serves several clients, and lets one of them detach by its keys': {
      'POST /containers/{id}/attach': '?detachKeys ?logs',
      'POST /containers/{id}/exec': 'DetachKeys',
    },
    'runs further commands with their own input, output, user and exit code': {
      'POST /containers/{id}/exec': 'AttachStdin',
    },
    'resizes a terminal': { 'POST /exec/{id}/resize': '?h ?w' },
    'follows a log until the container ends': { 'GET /containers/{id}/logs': '?follow' },
  },
  'unit/worker/engine/features': {
    'accepts a cgroup parent without a leading slash': { [CREATE]: 'HostConfig.CgroupParent' },
    'watches the health of a container, and lets traffic in when it is good': {
      [CREATE]: 'Healthcheck.StartInterval Healthcheck.Timeout',
    },
  },
  'unit/worker/engine/container/health': {
    'the start period is as long when the clock is set by': { [CREATE]: 'Healthcheck.StartPeriod' },
  },
  'unit/worker/engine/container/lifecycle': {
    'removes itself when asked to': { [CREATE]: 'HostConfig.AutoRemove' },
  },
  'unit/worker/engine/container/runtimes': {
    'a container keeps the runtime that it was created with': { [CREATE]: 'HostConfig.Runtime' },
  },
  'unit/worker/engine/neighbours': {
    'are slowed down at a device': {
      [CREATE]: within(
        'HostConfig',
        'BlkioDeviceReadBps BlkioDeviceReadIOps BlkioDeviceWriteBps BlkioDeviceWriteIOps',
      ),
    },
    'are for block devices': { [CREATE]: within('HostConfig', 'BlkioWeight BlkioWeightDevice') },
  },
  'unit/worker/engine/image/commit': {
    'needs no container that goes on until it is paused': { 'POST /commit': '?pause' },
  },
  'unit/worker/engine/volume/mount-effects': {
    'a tmpfs gets its options': { [CREATE]: 'HostConfig.Mounts.TmpfsOptions.Options' },
    'an image is mounted read-only, and stays while a container has it': {
      [CREATE]: 'HostConfig.Mounts.ImageOptions',
    },
  },
  'unit/worker/runtime/oci': {
    'passes annotations and limits of devices on': { [CREATE]: 'HostConfig.Annotations' },
    'puts an init before the command': { [CREATE]: 'HostConfig.Init' },
    'applies the umask to the container and to its execs': { [CREATE]: 'HostConfig.Umask' },
    'gives a shared bind mount a shared root': {
      [CREATE]: 'HostConfig.Mounts.BindOptions.Propagation',
    },
  },
  'unit/worker/runtime/cdi': {
    '--gpus selects CDI devices by count or ID': {
      [CREATE]: within('HostConfig.DeviceRequests', 'Capabilities Count DeviceIDs Driver'),
    },
  },
  'unit/netdriver/options.kernel': {
    'devices have the names and settings that were asked for, also when they are made again': {
      [CREATE]: within('NetworkingConfig.EndpointsConfig.*', 'DriverOpts'),
    },
    'the network with the highest priority is the way outside, and the way in': {
      [CREATE]: within('NetworkingConfig.EndpointsConfig.*', 'GwPriority'),
    },
  },
  'unit/netdriver/bridge-addresses.kernel': {
    'link-local addresses connect containers, also on an IPv4-only bridge': {
      [CREATE]: within('NetworkingConfig.EndpointsConfig.*', 'IPAMConfig.LinkLocalIPs'),
    },
  },
  'unit/netdriver/ipv6-bridges.kernel': {
    'its containers have an IPv6 address alone, and a way out by it': {
      'POST /networks/create': 'EnableIPv4',
    },
  },
  'compat/api-fields/effects': {
    'an update passes the block I/O weight to the runtime': { [UPDATE]: 'BlkioWeight' },
  },
};
