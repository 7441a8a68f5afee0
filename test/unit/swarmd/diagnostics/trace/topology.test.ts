import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routeOverlaps } from '../../../../../netdriver/diagnostics/route-overlaps.ts';
import { verdictOf } from '../../../../../swarmd/diagnostics/trace/verdict.ts';
import { A, facts, netState, outcome } from './builders.ts';

const external = { address: '10.0.1.50', first: outcome('silent', 1), legs: [], meaning: [] };
const clientWith = (more: object) => ({ ...facts().from, netState: netState('client', [], more) });

test('a container on only internal networks is told so, not to remove a route', () => {
  const failure = 'ENETUNREACH';
  const { causes } = verdictOf(
    facts({
      ...external,
      from: clientWith({ isInternal: true, endpoints: [{ network: 'closed' }] }),
      destination: { failure, candidates: [] },
      misroutes: [{ nodeId: A, netns: 'client', address: external.address, failure }],
    }),
  );
  assert.equal(causes.length, 1);
  assert.match(causes[0]?.what ?? '', /only to --internal networks \(closed\)/);
  assert.doesNotMatch(causes[0]?.advice ?? '', /remove/i);
});

test('a host route that overlaps a subnet of the source is named if it matters', () => {
  const causeOf = (address: string, route: string, via?: string) => {
    const network = { name: 'app', subnets: [] };
    const endpoint = { ifname: 'eth0', address: '10.0.1.9/24', config: { network } };
    const egress = { ifname: 'eth1', address: '172.18.0.3/16', subnets: [] };
    const overlaps = routeOverlaps({ egress, endpoints: new Map([['n', endpoint]]) } as never, [
      route,
    ]);
    const destination = { nextHop: { dev: 'eth0', via, source: '' }, candidates: [] };
    const from = clientWith({ overlaps });
    return verdictOf(facts({ ...external, address, destination, from })).causes[0]?.what ?? '';
  };
  const overlay = /10.0.1.0\/24 of network app overlaps the route to 10.0.0.0\/16 of node a/;
  assert.match(causeOf('10.0.1.50', '10.0.0.0/16'), overlay);
  assert.match(causeOf('172.18.5.1', '172.18.5.0/24'), /swarm_gwbridge overlaps .* looks for/);
  assert.match(causeOf('192.0.2.9', '172.18.0.0/24', '172.18.0.1'), /overlaps .*: replies to/);
  assert.doesNotMatch(causeOf('192.0.2.9', '172.16.0.0/12', '172.18.0.1'), /overlaps/);
});
