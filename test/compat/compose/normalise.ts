import { BlockList, isIPv4 } from 'node:net';
import type { Assignments, ProbeEvent } from './transcript.ts';

/** Replaces what is random by nature, addresses and IDs, with what each stands for. */
export function normalise(
  text: string,
  assignments: Assignments,
  starts: readonly ProbeEvent[],
): string {
  return text
    .replace(/\b\d+(\.\d+){3}\b/g, (address) => describeAddress(address, assignments, starts))
    .replace(/\b[0-9a-f]{12}\b/g, (id) => {
      const service = assignments.containers[id] ?? starts.find(({ key }) => key === id)?.service;
      return service ? `<ID:${service}>` : id;
    })
    .replace(/\b[0-9a-z]{25}\b/g, '<task>');
}

function describeAddress(
  address: string,
  { subnets, vips }: Assignments,
  starts: readonly ProbeEvent[],
): string {
  const found = subnets.find(({ subnet }) => contains(subnet, address));
  if (!found) return address;
  // The address of a completed job may have been reused.
  const owner = starts.findLast(({ value }) => value.split(' ').includes(address))?.service;
  const other = address === found.gateway ? 'gateway' : 'node';
  return `<${vips[address] ? `VIP:${vips[address]}` : (owner ?? other)}@${found.network}>`;
}

function contains(subnet: string, address: string): boolean {
  const [base = '', bits] = subnet.split('/');
  if (!isIPv4(base)) return false;
  const list = new BlockList();
  list.addSubnet(base, Number(bits));
  return list.check(address);
}
