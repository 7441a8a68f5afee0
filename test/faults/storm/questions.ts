import { containerNetns } from '../../../netdriver/base/names.ts';
import { differences } from './differences.ts';
import { GREETER_PORT } from './greeter.ts';
import type { Hosts } from './hosts.ts';
import type { Inspection } from './inspection.ts';
import { addressesOf, greetTcp, greetUdp, type Place, wayOut } from './probes.ts';
import { PUBLISHED_PORT, SERVICE, WATCH } from './stage.ts';
import type { Watcher } from './traffic.ts';

/** Connections are spread over the tasks in turn, and others ask meanwhile. */
const QUESTIONS_PER_TASK = 3;
/** So many at a time: whoever begins more than the machine can do takes good answers for late ones. */
const AT_A_TIME = 12;
/** These are to find what is wrong, not what is slow. */
const PATIENCE_MS = 3_000;

/** One thing that should be answered in one way. */
interface Question {
  /** Where it is asked; a difference is told for each. */
  readonly subject: string;
  /** What is asked for; empty when the answer says enough. */
  readonly about: string;
  readonly expected: string;
  readonly ask: () => Promise<string>;
}

/**
 * Asks every host for what the store promises: published ports, virtual addresses, names, each endpoint
 * of the overlays, and the way out. A line for each place with answers that are missing or wrong.
 */
export async function askAll(
  hosts: Hosts,
  outside: Place,
  inspection: Inspection,
): Promise<string[]> {
  const questions = watchersOf(hosts, inspection).flatMap(({ host, address, netns }) => [
    ...ofPublished(outside, host, address, inspection),
    ...fromInside({ kernel: hosts.kernel(host), netns }, host, inspection),
  ]);
  const expected = new Map<string, Set<string>>();
  const seen = new Map<string, Set<string>>();
  const add = (facts: Map<string, Set<string>>, { subject, about }: Question, answer: string) =>
    facts.set(subject, (facts.get(subject) ?? new Set()).add(`${about} ${answer}`.trim()));
  const waiting = [...questions];
  const work = async () => {
    for (let next = waiting.shift(); next; next = waiting.shift()) {
      add(expected, next, next.expected);
      // Once more, since this process too may have waited for a processor.
      const { ask } = next;
      add(
        seen,
        next,
        await ask()
          .catch(ask)
          .catch((error) => `(${error.message})`),
      );
    }
  };
  await Promise.all(Array.from({ length: AT_A_TIME }, work));
  return differences(expected, seen);
}

/** The containers from which names and addresses are asked, one on each host. */
export function watchersOf(hosts: Hosts, { store }: Inspection): Watcher[] {
  return serviceOf(store, WATCH).tasks.map(({ host, id }) => ({
    host,
    address: hosts.lab.address(host),
    init: hosts.init(host),
    netns: containerNetns(id),
  }));
}

const serviceOf = (store: Inspection['store'], name: string) =>
  store.services.find((service) => service.name === name)!;

function ofPublished(from: Place, host: string, address: string, { store }: Inspection) {
  return [['tcp', greetTcp] as const, ['udp', greetUdp] as const].flatMap(([protocol, greet]) =>
    inTurn(store, {
      subject: `${host}:${PUBLISHED_PORT}/${protocol}`,
      ask: () => greet(from, address, PUBLISHED_PORT, PATIENCE_MS),
    }),
  );
}

/** Every task of the service should answer, and nobody else. */
function inTurn(store: Inspection['store'], { subject, ask }: Pick<Question, 'subject' | 'ask'>) {
  const { tasks } = serviceOf(store, SERVICE);
  return Array.from({ length: QUESTIONS_PER_TASK }, () => tasks)
    .flat()
    .map(({ id }): Question => ({ subject, about: '', expected: containerNetns(id), ask }));
}

function fromInside(from: Place, host: string, { store, swarm }: Inspection): Question[] {
  const { virtualIps, tasks } = serviceOf(store, SERVICE);
  const [network] = [...virtualIps.keys()].filter((id) => id !== store.ingressId);
  const virtualIp = virtualIps.get(network!)!;
  const ofTasks = new Set(store.services.flatMap((each) => each.tasks));
  const byHand = swarm.containers.filter((each) => !ofTasks.has(each) && each.endpoints.length > 0);
  const names: [string, string[]][] = [
    [SERVICE, [virtualIp]],
    [
      `tasks.${SERVICE}`,
      tasks.map((task) => task.endpoints.find((e) => e.networkId === network)!.address).sort(),
    ],
    ...byHand.map(({ name, endpoints }): [string, string[]] => [name, [endpoints[0]!.address]]),
  ];
  const endpoints = swarm.containers.flatMap(({ id, endpoints }) =>
    endpoints
      .filter(({ networkId }) => networkId !== store.ingressId)
      .map(({ address }) => ({ id: containerNetns(id), address })),
  );
  return [
    {
      subject: `from ${host}, the way out`,
      about: '',
      expected: 'HTTP/1.0 200 OK',
      ask: () => wayOut(from, PATIENCE_MS),
    },
    ...inTurn(store, {
      subject: `from ${host}, the virtual address of ${SERVICE}`,
      ask: () => greetTcp(from, virtualIp, GREETER_PORT, PATIENCE_MS),
    }),
    ...names.map(([name, addresses]) => ({
      subject: `from ${host}, names`,
      about: name,
      expected: addresses.join(' '),
      ask: async () => (await addressesOf(from, name, PATIENCE_MS)).join(' '),
    })),
    ...endpoints.map(({ id, address }) => ({
      subject: `from ${host}, containers`,
      about: address,
      expected: id,
      ask: () => greetTcp(from, address, GREETER_PORT, PATIENCE_MS),
    })),
  ];
}
