import type { Problem } from '../../../common/api/health/diagnostics.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import type { Source } from './facts.ts';
import type { TracedService } from './services.ts';

export function foreignNameserverProblem({ label }: Source, name: string, server: string): Problem {
  return {
    what: `${label} cannot resolve ${name} through the swarm's DNS: its /etc/resolv.conf has nameserver ${server} instead of 127.0.0.11.`,
    advice: 'Restore the line "nameserver 127.0.0.11", or restart the container.',
  };
}

export function dnsTimeoutProblem(from: Source, name: string): Problem {
  return {
    what: `The embedded DNS server in ${from.label} does not respond to queries for ${name}.`,
    advice:
      'swarmd restores its rules within a second. Check what modifies nftables in the container.',
  };
}

export function missingEndpoints({ name }: ClusterNode, service: TracedService): Problem {
  return {
    what: `${name} has no endpoints for service ${service.name}, although tasks are running.`,
    advice: 'Allow 7946/tcp between all nodes, and run swarmctl network doctor.',
  };
}
