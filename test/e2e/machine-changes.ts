// Lab actions that change a host as DHCP or a hypervisor would.
import { execFile } from 'node:child_process';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { IS_IPV6, inUrl, type Lab } from './lab.ts';

/** Unlike `Lab.address`, also right for a host that was added or has changed its address. */
export async function currentAddress(lab: Lab, host: string): Promise<string> {
  return (await readFile(lab.file(host, 'address'), 'utf8')).trim();
}

/** Sets the address of the host's next boot to the one that ends in `number`, and returns it. */
export async function setBootAddress(lab: Lab, host: string, number: number): Promise<string> {
  const address = (await currentAddress(lab, host)).replace(/\d+$/, String(number));
  await writeFile(lab.file(host, 'address'), `${address}\n`);
  return address;
}

/** Replaces the address of a running host, and returns the new one. */
export async function changeAddress(lab: Lab, host: string, number: number): Promise<string> {
  const old = await currentAddress(lab, host);
  const address = await setBootAddress(lab, host, number);
  const suffix = IS_IPV6 ? '/64 dev eth0' : '/24 dev eth0';
  const commands = [
    `ip addr del ${old}${suffix}`,
    `ip addr add ${address}${suffix}${IS_IPV6 ? ' nodad' : ''}`,
    `ip route replace default via ${address.replace(/\d+$/, '1')}`,
  ];
  await lab.exec(host, 'sh', '-ec', commands.join('\n'));
  return address;
}

/** Powers `target` off, and replaces its state directory with a snapshot of the running `source`'s. */
export async function copyState(lab: Lab, source: string, target: string): Promise<void> {
  await lab.verb('poweroff', target);
  await rm(lab.file(target, 'state'), { recursive: true });
  await lab.verb('freeze', source);
  try {
    await promisify(execFile)('cp', ['-a', lab.file(source, 'state'), lab.file(target, 'state')]);
  } finally {
    await lab.verb('thaw', source);
  }
}

/** Boots a clone of the running `source` on `target`, by default a new host. Returns its name. */
export async function cloneHost(lab: Lab, source: string, target?: string): Promise<string> {
  const clone = target ?? (await lab.verb('add', 'worker', '--bare')).replace(/^.*\n/s, '');
  await copyState(lab, source, clone);
  await lab.verb('restart', clone);
  return clone;
}

/** The `swarmctl` arguments that join a host to the swarm of `manager`, or repoint a member. */
export async function joinArguments(lab: Lab, manager: string = lab.manager): Promise<string[]> {
  const token = await lab.swarmctl(manager, 'join-token', '-q', 'worker');
  return ['join', '--token', token, `${inUrl(await currentAddress(lab, manager))}:2377`];
}
