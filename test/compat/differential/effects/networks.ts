import { contents, ENVIRONMENT, ETC, NETWORK, prints, tries, values } from './facts.ts';
import { discard, executed, inspect, post, probe, ran, remove, started } from './steps.ts';

const MAC = tries('MAC address', 'grep 02:00:00:00:00:09 /sys/class/net/eth*/address');
const resolves = (name: string) => prints(`resolves ${name}`, `ping -c1 -W1 ${name} | head -1`);

/** Interfaces, routes and names. */
export const networkProbes = [
  probe(
    'no network',
    ran({ HostConfig: { NetworkMode: 'none' } }, NETWORK, ETC),
    ran({ NetworkDisabled: true }, prints('route', 'ip route'), tries('eth0', 'ip link show eth0')),
  ),
  probe('a container-wide MAC address', ran({ MacAddress: '02:00:00:00:00:09' }, MAC)),
  probe(
    'a link and published ports',
    started('owner', {
      Env: ['A=1'],
      ExposedPorts: { '80/tcp': {} },
      HostConfig: { PublishAllPorts: true },
    }),
    {
      ...inspect('/containers/owner/json', []),
      save: { port: 'NetworkSettings.Ports.80/tcp.0.HostPort' },
    },
    ran({ HostConfig: { Links: ['owner:db'] } }, ENVIRONMENT, contents('/etc/hosts')),
    started('server', {
      Cmd: ['httpd', '-f', '-h', '/etc'],
      ExposedPorts: { '80/tcp': {} },
      HostConfig: { PortBindings: { '80/tcp': [{ HostIp: '127.0.0.2', HostPort: '8097' }] } },
    }),
    executed('server', ['until wget -qO- 127.0.0.1/group >/dev/null 2>&1; do sleep 0.05; done']),
    ran(
      { Env: ['PORT=<port>'], HostConfig: { NetworkMode: 'host' } },
      ...['127.0.0.2', '127.0.0.3'].map((ip) => tries(ip, `wget -qO- http://${ip}:8097/group`)),
    ),
    discard('server'),
    discard('owner'),
  ),
  probe(
    'bridge networks',
    post('/networks/create', {
      Name: 'probe-front',
      Driver: 'bridge',
      Options: { 'com.docker.network.driver.mtu': '1300' },
      Labels: { probe: 'front' },
      IPAM: {
        Driver: 'default',
        Config: [
          {
            Subnet: '203.0.113.0/24',
            IPRange: '203.0.113.128/25',
            Gateway: '203.0.113.9',
            AuxiliaryAddresses: { a: '203.0.113.128', b: '203.0.113.129' },
          },
        ],
      },
    }),
    post('/networks/create', {
      Name: 'probe-back',
      Internal: true,
      IPAM: { Config: [{ Subnet: '198.51.100.0/24' }] },
    }),
    inspect('/networks', ['probe-front.Name', 'probe-back.Name'], {
      filters: '{"label":["probe"]}',
    }),
    started('owner', { HostConfig: { NetworkMode: 'probe-front' } }),
    executed('owner', [NETWORK, ETC]),
    post('/networks/probe-back/connect', {
      Container: 'owner',
      EndpointConfig: { Aliases: ['db'], IPAMConfig: { IPv4Address: '198.51.100.7' } },
    }),
    executed('owner', [NETWORK]),
    ran(
      {
        HostConfig: { NetworkMode: 'probe-back' },
        NetworkingConfig: {
          EndpointsConfig: {
            'probe-back': {
              Aliases: ['me'],
              Links: ['owner:linked'],
              MacAddress: '02:00:00:00:00:09',
              IPAMConfig: { IPv4Address: '198.51.100.8' },
            },
          },
        },
      },
      ...[NETWORK, MAC, ...['db', 'me', 'linked'].map(resolves)],
    ),
    post('/networks/probe-front/disconnect', { Container: 'owner' }),
    executed('owner', [NETWORK]),
    discard('owner'),
    remove('/networks/probe-front'),
    remove('/networks/probe-back'),
  ),
  probe(
    'a config-only network with IPv6',
    post('/networks/create', {
      Name: 'probe-settings',
      ConfigOnly: true,
      EnableIPv6: true,
      IPAM: { Config: [{ Subnet: '203.0.113.0/24' }, { Subnet: '2001:db8:1::/64' }] },
    }),
    post('/networks/create', { Name: 'probe-six', ConfigFrom: { Network: 'probe-settings' } }),
    ran(
      {
        HostConfig: { NetworkMode: 'probe-six' },
        NetworkingConfig: {
          EndpointsConfig: { 'probe-six': { IPAMConfig: { IPv6Address: '2001:db8:1::7' } } },
        },
      },
      NETWORK,
      prints('IPv6 address', `ip -6 -o addr show scope global | awk '{ print $4 }'`),
      prints('default route', `ip -6 route | grep default | cut -d' ' -f1-5`),
      values('/proc/sys/net/ipv6/conf/eth0/disable_ipv6'),
    ),
    remove('/networks/probe-six'),
    remove('/networks/probe-settings'),
  ),
];
