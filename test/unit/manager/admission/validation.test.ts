import { admitCluster } from '../../../../manager/admission/cluster.ts';
import { validateNetwork } from '../../../../manager/admission/network.ts';
import { validateFile } from '../../../../manager/admission/secret.ts';
import { ClusterSpec, ConfigSpec, SecretSpec } from '../../../../proto/gen/swarm/specs.ts';
import { networkSpec } from '../control-fixture.ts';
import { run } from './cases.ts';

const network = (name: string, partial: Parameters<typeof networkSpec>[1] = {}) => {
  return () => validateNetwork(networkSpec(name, partial));
};

run([
  ['an overlay', network('net', { driverConfig: { name: 'overlay' } })],
  ['an attachable network', network('net', { attachable: true })],
  ['a network of IPv6 alone', network('net', { ipv4Disabled: true, ipv6Enabled: true })],
  [
    'a network of neither family',
    network('net', { ipv4Disabled: true }),
    'IPv4 or IPv6 must be enabled',
  ],
  [
    'an ingress of IPv6 alone',
    network('net', { ingress: true, ipv4Disabled: true, ipv6Enabled: true }),
    'the ingress network requires IPv4: omit --ipv4=false',
  ],
  [
    'a bridge of IPv6 alone',
    network('net', {
      driverConfig: { name: 'bridge' },
      ipv4Disabled: true,
      ipv6Enabled: true,
    }),
    'IPv4 cannot be disabled in a Swarm scoped network with the driver bridge',
  ],
  [
    'an attachable ingress',
    network('net', { ingress: true, attachable: true }),
    'ingress network cannot be attachable',
  ],
  [
    'a network called bridge',
    network('bridge'),
    {
      code: 'SWM_PERMISSION_DENIED',
      message: 'bridge is a pre-defined network and cannot be created',
    },
  ],
  [
    'a driver of no swarm',
    network('net', { driverConfig: { name: 'weave' } }),
    'network driver "weave" is not supported in swarm mode',
  ],
  [
    'published ports without a way out',
    network('mesh', { ingress: true, internal: true }),
    'the ingress network cannot be internal: tasks could not reply to their clients',
  ],
  ['a bridge on each node', network('lan', { driverConfig: { name: 'bridge' } })],
  [
    'a bridge for IPv6',
    network('lan', {
      driverConfig: { name: 'bridge' },
      ipam: { configs: [{ subnet: 'fd00::/64' }] },
    }),
    'the subnet fd00::/64 is IPv6, and swarm-scoped bridge networks support IPv4 only',
  ],
  [
    'a bridge for published ports',
    network('lan', { driverConfig: { name: 'bridge' }, ingress: true }),
    'the ingress network requires the overlay driver, not bridge',
  ],
  [
    'packets larger than any',
    network('net', {
      driverConfig: { name: '', options: { 'com.docker.network.driver.mtu': '65536' } },
    }),
    'invalid com.docker.network.driver.mtu "65536": must be between 68 and 65535',
  ],
]);

const cluster = (partial: Parameters<typeof ClusterSpec.fromPartial>[0]) => () =>
  admitCluster(ClusterSpec.fromPartial({ annotations: { name: 'default' }, ...partial }));

run([
  ['the default spec', cluster({})],
  ['certificates for an hour', cluster({ caConfig: { nodeCertExpiry: { seconds: 3600 } } })],
  [
    'certificates for less than an hour',
    cluster({ caConfig: { nodeCertExpiry: { seconds: 3599 } } }),
    'minimum certificate expiry time is: 1h0m0s',
  ],
  [
    'another name',
    cluster({ annotations: { name: 'other' } }),
    'swarm spec must be named "default"',
  ],
  [
    'a negative heartbeat',
    cluster({ dispatcher: { heartbeatPeriod: { seconds: -1 } } }),
    'heartbeat time period cannot be a negative duration',
  ],
]);

const secretSpec = (name: string, size: number) => () =>
  validateFile(
    'secret',
    SecretSpec.fromPartial({ annotations: { name }, data: Buffer.alloc(size) }),
  );
const template = (text: string) => () =>
  validateFile(
    'secret',
    SecretSpec.fromPartial({
      annotations: { name: 's' },
      data: Buffer.from(text),
      templating: { name: 'golang' },
    }),
  );
const fromDriver = () =>
  validateFile(
    'secret',
    SecretSpec.fromPartial({ annotations: { name: 's' }, driver: { name: 'vault' } }),
  );
const configSpec = (name: string, size: number) => () =>
  validateFile(
    'config',
    ConfigSpec.fromPartial({ annotations: { name }, data: Buffer.alloc(size) }),
  );
const FILE_NAME =
  'invalid name, only 64 [a-zA-Z0-9-_.] characters allowed, and the start and end character must be [a-zA-Z0-9]';

run([
  ['a secret', secretSpec('my.secret_1', 1)],
  ['the largest secret', secretSpec('s', 511_999)],
  [
    'a secret too large',
    secretSpec('s', 512_000),
    'secret data must be larger than 0 and less than 512000 bytes',
  ],
  [
    'an empty secret',
    secretSpec('s', 0),
    'secret data must be larger than 0 and less than 512000 bytes',
  ],
  ['a secret that is a template', template('{{ env "USER" }}:{{ secret "other" }}')],
  [
    'a secret that is no template',
    template('{{ if .Node.ID }}yes'),
    'template "{{ if .Node.ID }}yes" cannot be expanded: {{if .Node.ID}} has no {{end}}',
  ],
  [
    'a secret that a plugin is to keep',
    fromDriver,
    {
      code: 'SWM_NOT_IMPLEMENTED',
      message: 'secret driver "vault" is not supported: secrets are stored in the swarm',
    },
  ],
  ['a secret of a long name', secretSpec('s'.repeat(65), 1), FILE_NAME],
  ['a secret with a slash', secretSpec('a/b', 1), FILE_NAME],
  ['the largest config', configSpec('c', 1_023_999)],
  [
    'a config too large',
    configSpec('c', 1_024_000),
    'config data must be larger than 0 and less than 1024000 bytes',
  ],
]);
