import type { LimitTable } from './limit.ts';

/** The VXLAN filter, and switches of the data path. */
export const DATA_PATH_LIMITS = {
  addresses: { subject: 'further addresses of a node from which VXLAN is accepted', max: 32 },
  senders: { subject: 'non-members that a node remembers as senders of VXLAN', max: 16 },
  peers: { subject: 'nodes that a node names as holding up a switch', max: 4 },
  error: { subject: "a node's reported cause of a failed switch", max: 500, unit: 'characters' },
  stall: {
    subject: 'wait of `swarm update` for a switch that makes no progress',
    max: 90,
    unit: 'seconds',
  },
} as const satisfies LimitTable;
