import type { Answer, Question, RecordType } from 'dns-packet';
import { type Random, shuffled } from '../../common/base/random.ts';
import { isOrdinal } from '../../common/net/dual-stack.ts';
import { isIp } from '../base/ipv4.ts';
import type { NameTable } from './name-table.ts';

/** Seconds. A virtual address stays; what leads to a task may be somewhere else in a moment. */
const STABLE_TTL = 600;
const TASK_TTL = 5;

export type Resolution =
  /** NOERROR, perhaps with nothing in it: the name exists, but not as this type. */
  | { kind: 'answer'; answers: readonly Answer[] }
  /** Not a name of ours. */
  | { kind: 'forward' };

const SRV_NAME = /^_([^.]+)\._(tcp|udp|sctp)\.(.+)$/;
const FORWARD: Resolution = { kind: 'forward' };

export interface ResolveInit {
  /** The container's networks, in the order they are searched. */
  readonly tables: readonly NameTable[];
  readonly random: Random;
  /** Names without a dot are never asked of others: the user set `ndots` above zero. */
  readonly keepSingleLabels: boolean;
}

/** The answer to one question from what this container can see. */
export function resolveQuery(question: Question, init: ResolveInit): Resolution {
  if (question.class !== undefined && question.class !== 'IN') return FORWARD;
  const name = normalized(question.name);
  if (question.type === 'PTR') return resolvePointer(question.name, name, init.tables);
  if (question.type === 'SRV') return resolveService(question.name, name, init);
  const found = lookUp(name, init.tables);
  if (found.length > 0) return { kind: 'answer', answers: addressRecords(question, found, init) };
  const isAddress = question.type === 'A' || question.type === 'AAAA';
  if (isAddress && init.keepSingleLabels && !name.includes('.')) {
    return { kind: 'answer', answers: [] };
  }
  return FORWARD;
}

/** The service or container that a query asks about, in lower case. */
export function subjectOf(question: Question): string {
  const name = normalized(question.name);
  return (question.type === 'SRV' && SRV_NAME.exec(name)?.[3]) || name;
}

export function hasName(tables: readonly NameTable[], name: string): boolean {
  return lookUp(name, tables).length > 0;
}

function normalized(name: string): string {
  return name.toLowerCase().replace(/\.$/, '');
}

interface Found extends Pick<NameTable, 'ipv6Of'> {
  readonly addresses: readonly string[];
  readonly stable: boolean;
}

/** First as it is in every network, then with the name of a network at its end cut off. */
function lookUp(name: string, tables: readonly NameTable[]): Found[] {
  return [
    ...tables.map((table) => lookUpIn(table, name)),
    ...tables.map((table) => lookUpIn(table, withoutNetwork(name, table))),
  ].flatMap((found) => found ?? []);
}

function lookUpIn(table: NameTable, name: string): Found | undefined {
  const addresses = table.addresses.get(name);
  return addresses && { addresses, stable: table.stable.has(name), ipv6Of: table.ipv6Of };
}

/** `NAME` for `NAME.NETWORK`, and '' for any other name. */
export function withoutNetwork(name: string, table: NameTable): string {
  const suffix = `.${table.network.toLowerCase()}`;
  return name.endsWith(suffix) ? name.slice(0, -suffix.length) : '';
}

/**
 * Of the first network that has the name, or of the next one where that has addresses of the other family
 * alone. Every other type of a known name is empty, and is not asked of others.
 */
function addressRecords(
  { name, type }: Question,
  found: readonly Found[],
  { random }: Pick<ResolveInit, 'random'>,
): Answer[] {
  if (type !== 'A' && type !== 'AAAA') return [];
  for (const { addresses, ipv6Of, stable } of found) {
    const own = addresses.flatMap((ip) => (type === 'AAAA' ? ipv6Of(ip) : ipv4Of(ip)) ?? []);
    if (own.length === 0 && addresses.length > 0) continue;
    const ttl = stable ? STABLE_TTL : TASK_TTL;
    return shuffled(random, own).map((data) => record(name, type, ttl, data));
  }
  return [];
}

function ipv4Of(address: string): string | undefined {
  return isOrdinal(address) ? undefined : address;
}

function resolvePointer(asked: string, name: string, tables: readonly NameTable[]): Resolution {
  const ip = pointedAt(name);
  if (!ip) return FORWARD;
  for (const table of tables) {
    const target = table.pointers.get(ip.includes(':') ? (table.ipv4Of(ip) ?? '') : ip);
    if (target) {
      return { kind: 'answer', answers: [record(asked, 'PTR', TASK_TTL, target)] };
    }
  }
  return FORWARD;
}

/** The address in a name of in-addr.arpa or ip6.arpa (RFC 1035, RFC 3596); undefined in any other. */
function pointedAt(name: string): string | undefined {
  const ipv6 = /^((?:[0-9a-f]\.){32})ip6\.arpa$/.exec(name)?.[1];
  if (ipv6) return [...ipv6.replaceAll('.', '')].reverse().join('').match(/.{4}/g)?.join(':');
  const ipv4 = /^(\d+\.\d+\.\d+\.\d+)\.in-addr\.arpa$/.exec(name)?.[1];
  const ip = ipv4?.split('.').reverse().join('.') ?? '';
  return isIp(ip) ? ipv4Of(ip) : undefined;
}

/**
 * `_http._tcp.web` finds the published port that is named http, `_80._tcp.web` needs no name: one
 * record for each task, with the tasks' addresses to be asked for under the target's name.
 */
function resolveService(asked: string, name: string, init: ResolveInit): Resolution {
  const match = SRV_NAME.exec(name);
  if (!match) {
    return hasName(init.tables, name) ? { kind: 'answer', answers: [] } : FORWARD;
  }
  const [, label = '', protocol = '', service = ''] = match;
  for (const table of init.tables) {
    for (const candidate of [service, withoutNetwork(service, table)]) {
      if (!candidate || !table.addresses.get(candidate)) continue;
      const named = table.ports.get(`_${label}._${protocol}.${candidate}`) ?? [];
      const numbered = /^\d+$/.test(label)
        ? (table.tasks.get(candidate) ?? []).map((target) => ({ target, port: Number(label) }))
        : [];
      const answers = shuffled(init.random, named.length > 0 ? named : numbered).map(
        ({ target, port }) =>
          record(asked, 'SRV', TASK_TTL, {
            priority: 0,
            weight: 1,
            port,
            target: `${target}.${table.network}`,
          }),
      );
      return { kind: 'answer', answers };
    }
  }
  return FORWARD;
}

function record(name: string, type: RecordType, ttl: number, data: unknown): Answer {
  return { name, type, ttl, class: 'IN', data } as Answer;
}
