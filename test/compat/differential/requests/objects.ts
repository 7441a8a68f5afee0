import type { Body } from '../fields.ts';
import { type Created, createdCases } from './created.ts';

const ADDRESSES = { Subnet: '203.0.113.0/24' };

const network = (Driver: string): Body => ({
  minimal: { Name: 'net', Driver },
  fields: {
    Attachable: [true],
    ConfigFrom: [{}, { Network: 'nothing' }],
    ConfigOnly: [true],
    Driver: [Driver, 'bogus', 'host', 'null'],
    EnableIPv6: [false],
    IPAM: [
      { Config: [ADDRESSES] },
      { Driver: 'bogus' },
      { Config: [{ Subnet: 'x' }] },
      { Config: [{ Subnet: '203.0.113.7/24' }] },
      { Config: [{ ...ADDRESSES, Gateway: '198.51.100.1' }] },
      { Config: [{ ...ADDRESSES, IPRange: '198.51.100.0/25' }] },
      { Config: [{ ...ADDRESSES, Gateway: '203.0.113.9', IPRange: '203.0.113.128/25' }] },
      { Config: [ADDRESSES, ADDRESSES] },
    ],
    'IPAM.Options': [{ a: 'b' }],
    Ingress: [false, true],
    Internal: [true],
    Labels: [{ a: 'b' }],
    Name: ['other', 'a b', 'ingress', 'host', 'a'.repeat(80)],
    Options: [{ a: 'b' }, { 'com.docker.network.driver.mtu': 'x' }],
    Scope: [Driver === 'overlay' ? 'swarm' : 'local', 'global', 'bogus'],
  },
});

/** A network that only holds settings, and one that takes them over. */
const settings: Body = {
  minimal: { Name: 'net', ConfigOnly: true },
  fields: {
    Attachable: [true],
    ConfigFrom: [{ Network: 'shared-settings' }],
    Driver: ['bridge', 'macvlan', 'bogus'],
    IPAM: [
      { Config: [ADDRESSES] },
      { Config: [{ ...ADDRESSES, Gateway: '203.0.113.9', IPRange: '203.0.113.128/25' }] },
      { Config: [{ Subnet: 'x' }] },
    ],
    Ingress: [true],
    Internal: [true],
    Labels: [{ a: 'b' }],
    Name: ['other', 'shared-bridge', 'host'],
    Options: [{ a: 'b' }],
    Scope: ['local', 'swarm'],
  },
};

const configured: Body = {
  minimal: { Name: 'net', Driver: 'bridge', ConfigFrom: { Network: 'shared-settings' } },
  fields: {
    Attachable: [true],
    'ConfigFrom.Network': ['shared-settings', 'nothing', 'shared-bridge'],
    IPAM: [{ Driver: 'default', Config: [] }, { Config: [ADDRESSES] }],
    Internal: [true],
    Labels: [{ a: 'b' }],
    Options: [{ a: 'b' }],
  },
};

const data = (typical: string): Body => ({
  minimal: { Name: 'thing', Data: typical },
  fields: {
    Data: [typical, 'a', '%%%'],
    Labels: [{ a: 'b' }],
    Name: ['other', 'a b', 'a/b', '-a', 'a'.repeat(65)],
    Templating: [{ Name: 'golang' }, {}, { Name: 'bogus' }],
  },
});

const secret: Body = {
  minimal: data('YWJj').minimal,
  fields: { ...data('YWJj').fields, Driver: [{}, { Name: 'bogus' }] },
};

const volume: Body = {
  minimal: { Name: 'vol' },
  fields: {
    ClusterVolumeSpec: [{}],
    Driver: ['local', 'bogus'],
    DriverOpts: [{ type: 'tmpfs', device: 'tmpfs' }, { bogus: '1' }, { type: 'nfs' }],
    Labels: [{ a: 'b' }],
    Name: ['other', 'a b', 'a/b', 'a'],
  },
};

const networks = { create: '/networks/create', object: '/networks/<id>', id: 'Id' };

/** Objects of the swarm, and then those of one node. */
export const swarmObjectCases = cases([
  { name: 'overlay', ...networks, body: network('overlay'), awaits: () => 'Driver' },
  {
    name: 'secret',
    create: '/secrets/create',
    object: '/secrets/<id>',
    id: 'ID',
    body: secret,
  },
  {
    name: 'config',
    create: '/configs/create',
    object: '/configs/<id>',
    id: 'ID',
    body: data('YWJj'),
  },
]);

export const nodeObjectCases = cases([
  { name: 'bridge', ...networks, body: network('bridge') },
  { name: 'settings', ...networks, body: settings },
  { name: 'configured', ...networks, body: configured },
  {
    name: 'volume',
    create: '/volumes/create',
    object: '/volumes/<id>',
    id: 'Name',
    body: volume,
  },
]);

function cases(created: readonly Created[]) {
  return created.flatMap(createdCases);
}
