import { isErrorCode } from '../../../common/base/errors.ts';
import { type Flat, flatten } from './flat.ts';

export interface Answer {
  readonly status: number;
  /** Parsed JSON, or the text when it is none. */
  readonly body: unknown;
}

/** What names one machine, its folders and its release: of each pair, the text becomes `<name>`. */
export type Surroundings = readonly (readonly [text: string, name: string])[];

/** Fields whose values are other ones each time, wherever they are. */
const CHANGING = new Set([
  'CertIssuerPublicKey',
  'CertIssuerSubject',
  'MemoryBytes',
  'Pid',
  'Size',
  'TrustRoot',
  'com.docker.network.driver.overlay.vxlanid_list',
]);

/** Longer texts first: an id of 64 digits has one of 12 in it. */
const PLACEHOLDERS: readonly [RegExp, string][] = [
  // Tells how the engine is built inside.
  [/^rpc error: code = \w+ desc = /g, ''],
  [/sha256:[0-9a-f]{64}/g, '<digest>'],
  [/\b[0-9a-f]{64}\b/g, '<long id>'],
  [/\b[0-9a-z]{25}\b/g, '<id>'],
  [/\b(?=[a-f]*\d)[0-9a-f]{12}\b/g, '<short id>'],
  [/SWM(TKN|KEY)-[\w-]+/g, '<token>'],
  [/\b(?!0001)\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)/g, '<time>'],
  [/\b([0-9a-f]{2}:){5}[0-9a-f]{2}\b/g, '<mac>'],
  // The source port of a DNS query.
  [/(?<=127\.0\.0\.1:)\d+(?=->)/g, '<port>'],
  // Addresses that requests name are of the networks for documentation, and stay.
  [/\b(10|172|192\.168)(\.\d+){2,3}\b/g, '<address>'],
  [/\bfd[0-9a-f]{2}(:[0-9a-f]{1,4}){2}(?=:)/g, '<ula>'],
  [/^\/?[a-z]+_[a-z]+\d*$/g, '<generated name>'],
];

/** The types of all leaves: what can be compared of facts about a machine. */
export function shapeOf(flat: Flat): Flat {
  return Object.fromEntries(
    Object.entries(flat).map(([path, leaf]) => [
      path,
      typeof leaf === 'object' ? leaf : `<${typeof leaf}>`,
    ]),
  );
}

/** An answer as leaves, without what is different each time. */
export function normalise({ status, body }: Answer, surroundings: Surroundings = []): Flat {
  const json = clean(body, surroundings);
  return { status, ...(json === '' ? {} : withoutErrorCodes(flatten(json))) };
}

function clean(value: unknown, surroundings: Surroundings): unknown {
  if (typeof value === 'string') return withPlaceholders(value, surroundings);
  if (Array.isArray(value)) return byName(value.map((item) => clean(item, surroundings)));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(
        ([key, field]) => !isVolumeStatus(key, field) && !isOwner(key, field) && key !== 'Releases',
      )
      .map(([key, field]) => [
        withPlaceholders(key, surroundings),
        isChanging(key, field) ? `<${typeof field}>` : clean(field, surroundings),
      ]),
  );
}

/** The status of a volume is an extension that every named volume has. */
function isVolumeStatus(key: string, value: unknown): boolean {
  return key === 'Status' && typeof value === 'object' && value !== null && 'DataID' in value;
}

/** The owner is an extension that every service, network, secret and config has. */
function isOwner(key: string, value: unknown): boolean {
  return key === 'Owner' && typeof value === 'object' && value !== null && 'Stack' in value;
}

function isChanging(key: string, value: unknown): boolean {
  if (key === 'Index' || key === 'Created') return typeof value === 'number';
  return CHANGING.has(key) && value !== 0 && value !== '' && value !== null;
}

function withPlaceholders(text: string, surroundings: Surroundings): string {
  const general = PLACEHOLDERS.reduce((all, [found, name]) => all.replace(found, name), text);
  return surroundings.reduce((all, [own, name]) => all.replace(wordOf(own), `<${name}>`), general);
}

/** Not within a longer word: a host may be named `d1`. */
function wordOf(text: string): RegExp {
  return new RegExp(`(?<![\\w/.-])${text.replace(/[.+*?^$(){}|[\]\\]/g, '\\$&')}(?![\\w.-])`, 'g');
}

interface Named {
  readonly Name?: string;
  readonly Names?: readonly string[];
  readonly RepoTags?: readonly string[] | null;
  readonly Spec?: { readonly Name?: string; readonly Role?: string };
}

/**
 * Objects of a list by their names: the order says nothing, and what one engine has more than the other
 * does not move the rest. Nodes go by their roles, as one cluster may have more workers.
 */
function byName(list: readonly unknown[]): unknown {
  const isObject = (item: unknown) =>
    typeof item === 'object' &&
    item !== null &&
    ['Id', 'ID', 'Mountpoint'].some((key) => key in item);
  if (list.length === 0 || !list.every(isObject)) return list;
  const nameOf = ({ Name, Names, RepoTags, Spec }: Named) =>
    Name ?? Names?.[0] ?? RepoTags?.[0] ?? Spec?.Name ?? Spec?.Role ?? 'unnamed';
  return Object.fromEntries(list.map((item) => [nameOf(item as Named), item]));
}

/** Error codes are an extension that every error has. */
function withoutErrorCodes(flat: Flat): Flat {
  const isCode = (path: string) => /(^|\.)code$/.test(path) && isErrorCode(flat[path]);
  return Object.fromEntries(Object.entries(flat).filter(([path]) => !isCode(path)));
}
