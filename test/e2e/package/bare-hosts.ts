// @needs system-image

import { join } from 'node:path';
import { tlsFiles } from '../../support/tls-files.ts';
import { converges, directoryOf, LAB_NAME, Lab } from '../lab.ts';
import { Laptop } from './laptop.ts';
import { Machine } from './machine.ts';

const REGISTRY_ADDRESS = '192.168.77.1';
const REGISTRY = `${REGISTRY_ADDRESS}:5443`;

/** An image of the lab's registry, over TLS, so that an unconfigured daemon can pull it. */
export const trustedImage = (name: string): string => `${REGISTRY}/${name}`;

export interface BareHosts {
  /** vm1 at 192.168.77.101, vm2 at 192.168.77.102, and so on. */
  readonly machines: readonly Machine[];
  readonly laptop: Laptop;
  /** `lab.down()` removes everything. */
  readonly lab: Lab;
}

/** Boots Debian 12 machines that run only sshd, and sets up a laptop that can log in to them. */
export async function bareHosts(count: number): Promise<BareHosts> {
  const lab = await Lab.up({ managers: 0, workers: 0, swarm: false });
  try {
    const laptop = new Laptop();
    const ca = await serveRegistryOverTls(laptop);
    const machines = Array.from(
      { length: count },
      (_, index) => new Machine({ name: `vm${index + 1}`, address: `192.168.77.${101 + index}` }),
    );
    for (const machine of machines) {
      laptop.authorize(machine);
      machine.write(`/etc/docker/certs.d/${REGISTRY}/ca.crt`, ca);
    }
    await Promise.all(machines.map((machine) => machine.boot()));
    return { machines, laptop, lab };
  } catch (error) {
    await lab.down();
    throw error;
  }
}

/** Starts a second server on the storage of the lab's registry, and returns its CA. */
async function serveRegistryOverTls(laptop: Laptop): Promise<string> {
  const directory = directoryOf(LAB_NAME);
  const file = (name: string) => join(directory, name);
  const { ca } = await tlsFiles(directory, REGISTRY_ADDRESS);
  const server = laptop.spawn(
    [
      ...['env', `REGISTRY_HTTP_ADDR=${REGISTRY}`, `REGISTRY_HTTP_TLS_KEY=${file('key.pem')}`],
      `REGISTRY_HTTP_TLS_CERTIFICATE=${file('cert.pem')}`,
      ...['docker-registry', 'serve', file('registry.yml')],
    ],
    'ignore',
  );
  server.unref();
  await converges(() =>
    laptop.run('curl', '-fsS', '--cacert', file('ca.pem'), `https://${REGISTRY}/v2/`),
  );
  return ca;
}
