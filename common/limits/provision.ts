import type { LimitTable } from './limit.ts';

/** Limits of the `swarmctl cluster` commands. */
export const PROVISION_LIMITS = {
  machines: {
    subject: 'machines on one command line',
    max: 400,
    hint: 'Add the others with `swarmctl cluster add`.',
  },
  logins: { subject: 'SSH logins at a time; one on a terminal, where ssh may prompt', max: 8 },
  installs: { subject: 'machines that install at a time', max: 16 },
  addresses: { subject: 'addresses of a machine that are probed', max: 6 },
  peers: { subject: 'machines that each machine probes, besides the managers', max: 16 },
  openPorts: { subject: 'TCP ports of a node that `cluster check` connects to', max: 64 },
  connections: { subject: 'connections of `cluster check` at a time', max: 128 },
  connect: { subject: 'wait for one of them', max: 4, unit: 'seconds' },
  output: { subject: 'output of one remote command', max: 32 * 1024 * 1024, unit: 'bytes' },
  aptLock: { subject: 'wait for another apt or dpkg process', max: 600, unit: 'seconds' },
  install: { subject: 'upload or installation of the package', max: 3600, unit: 'seconds' },
  ready: { subject: 'wait for a node to join or become ready', max: 120, unit: 'seconds' },
  maintenance: {
    subject: 'default wait for a machine to reboot, or for services to recover',
    max: 600,
    unit: 'seconds',
  },
  rebootResume: {
    subject: 'time for which an interrupted `cluster reboot` skips the machines it has rebooted',
    max: 86_400,
    unit: 'seconds',
  },
} as const satisfies LimitTable;
