// The lists of a service spec whose entries are objects. An entry is one line, however many fields it has.

import { type FieldChange, STACK_LABEL } from '../api/stacks/stack.ts';
import { groupBy } from '../base/group-by.ts';
import { SEED_DIRECTORY, SEED_LABEL } from '../data/volume-policy.ts';
import { type Rule, ruleIn, volumePolicyKey } from './plan-keys.ts';
import { type Line, listIn, transition, valueLines } from './plan-values.ts';

/** What is known of an entry, by field. Daemons before 0.4.0 send only its changed fields. */
type Fields = Readonly<Record<string, string | undefined>>;

interface Entry {
  /** What the path has in brackets: a target or a position. */
  readonly id: string;
  readonly from: Fields | undefined;
  readonly to: Fields | undefined;
}

export interface Scope {
  readonly service?: string | undefined;
  /** Names lose this stack's prefix, as in its Compose file. */
  readonly stack?: string | undefined;
  /** For specs that refer to networks by ID. */
  readonly networkName?: ((id: string) => string | undefined) | undefined;
}

interface Syntax {
  /** Compose's short syntax. */
  short(fields: Fields, id: string, scope: Scope): string;
  /** The other fields, as rows of `keys.ts`. A path that ends with a dot is a mapping. */
  readonly details?: Readonly<Record<string, string>>;
  /** Removes what the user did not write, and spells the rest as the user did. */
  normalize?(fields: Fields, id: string, scope: Scope): Fields;
  /** For entries that the API identifies by position: equal if one replaces the other. */
  identity?(fields: Fields): string | undefined;
}

export const SEEDED = '(seeded from the project)';
const UNKNOWN = '…';
/** Every entry has one of these, so an entry without it does not exist. */
const MARKERS = ['Type', 'Target', 'SecretName', 'ConfigName', 'Protocol'];
const POLICY = 'VolumeOptions.Labels.swarm.volume.';
const SEED = `VolumeOptions.Labels.${SEED_LABEL}`;
/** The names that `stack deploy` derives from the path of a relative bind mount. A date is no hash. */
const OF_PROJECT = /^(.*-(?!\d{8})[0-9a-f]{8})(?:\.v\d+)?$/;

const file = (nameField: string, directory: string): Syntax => ({
  short: (fields, id, scope) => local(fields[nameField] ?? id, scope),
  details: {
    'File.Name': 'target',
    'File.UID': 'uid text 0',
    'File.GID': 'gid text 0',
    'File.Mode': 'mode octal 292',
  },
  normalize(fields, id, scope) {
    const name = (fields[nameField] ?? id).replace(/\.v\d+$/, '');
    const target = id.startsWith(directory) ? id.slice(directory.length) : id;
    const isDefault = name === target || name === `${scope.stack}_${target}`;
    return { ...fields, 'File.Name': isDefault || /^\d+$/.test(id) ? undefined : id };
  },
});

const SYNTAX: Readonly<Record<string, Syntax>> = {
  secrets: file('SecretName', '/run/secrets/'),
  configs: file('ConfigName', '/'),
  volumes: {
    short: ({ Source, ReadOnly }, id, scope) =>
      [Source && local(Source, scope), id, ReadOnly === 'true' && 'ro'].filter(Boolean).join(':'),
    details: {
      Type: 'type',
      Consistency: 'consistency',
      'BindOptions.Propagation': 'propagation text rprivate',
      'BindOptions.NonRecursive': 'non_recursive',
      'BindOptions.CreateMountpoint': 'create_host_path',
      'BindOptions.ReadOnlyNonRecursive': 'read_only_non_recursive',
      'BindOptions.ReadOnlyForceRecursive': 'read_only_force_recursive',
      'VolumeOptions.NoCopy': 'nocopy',
      'VolumeOptions.Subpath': 'subpath',
      'VolumeOptions.Labels.': 'labels.',
      'VolumeOptions.DriverConfig.Name': 'driver text local',
      'VolumeOptions.DriverConfig.Options.': 'driver_opts.',
      'TmpfsOptions.SizeBytes': 'size size 0',
      'TmpfsOptions.Mode': 'mode octal 0',
      'TmpfsOptions.Options': 'options list',
    },
    normalize(fields) {
      const isImplied = ([path, value]: [string, string | undefined]) =>
        path.startsWith(POLICY) ||
        (path === 'VolumeOptions.NoCopy' && SEED in fields) ||
        path === `VolumeOptions.Labels.${STACK_LABEL}` ||
        (path === 'Type' && (value === 'volume' || value === 'bind'));
      const written = Object.entries(fields).filter((field) => !isImplied(field));
      return { ...Object.fromEntries(written), Source: fields[SEED] ?? fields['Source'] };
    },
  },
  networks: {
    short: (_, id, scope) => local(scope.networkName?.(id) ?? id, scope),
    details: { Aliases: 'aliases list', 'DriverOpts.': 'driver_opts.' },
    normalize(fields, _, { service = '' }) {
      // A stack adds the service's key as an alias.
      const own = listIn(fields['Aliases'] ?? '')?.filter((one) => !service.endsWith(`_${one}`));
      return own ? { ...fields, Aliases: own.length > 0 ? JSON.stringify(own) : '' } : fields;
    },
  },
  ports: {
    short({ Protocol, PublishedPort, TargetPort = UNKNOWN }) {
      const published = PublishedPort ?? (Protocol ? '' : UNKNOWN);
      const protocol = Protocol && Protocol !== 'tcp' ? `/${Protocol}` : '';
      return `${published && `${published}:`}${TargetPort}${protocol}`;
    },
    details: {
      Name: 'name',
      PublishMode: 'mode text ingress',
      HostAddresses: 'host_ip list',
      PreferLocal: 'prefer',
      ProxyProtocol: 'proxy_protocol',
      Allow: 'allow list',
    },
    normalize: ({ PreferLocal, ProxyProtocol, ...fields }) => ({
      ...fields,
      PreferLocal: PreferLocal && 'local',
      ProxyProtocol: ProxyProtocol && `v${ProxyProtocol}`,
    }),
    identity: ({ Protocol, TargetPort }) => TargetPort && `${TargetPort}/${Protocol}`,
  },
  ulimits: {
    short({ Name = UNKNOWN, Soft = UNKNOWN, Hard = UNKNOWN }) {
      return `${Name}=${Soft === Hard ? Soft : `${Soft}:${Hard}`}`;
    },
    identity: ({ Name }) => Name,
  },
  platform: {
    short: ({ OS, Architecture }) => [OS, Architecture].filter(Boolean).join('/'),
    identity: ({ OS }) => OS,
  },
  preferences: {
    short: (fields) => `spread=${fields['Spread.SpreadDescriptor']}`,
    identity: () => 'spread',
  },
  generic_resources: {
    short: (fields) => `${resource(fields, 'Kind')}=${resource(fields, 'Value')}`,
    identity: (fields) => resource(fields, 'Kind'),
  },
};

/** `changes` have paths that start after the list's own: `[/data].Source`. */
export function entryLines(key: string, changes: readonly FieldChange[], scope: Scope): Line[] {
  const syntax = SYNTAX[key.replace(/.*\./, '')] as Syntax;
  const listed = entriesOf(changes);
  const entries = syntax.identity ? matched(listed, syntax) : listed;
  const lines = (key === 'ports' ? withPortRanges(entries) : entries).flatMap((entry) => [
    projectFileLine(entry) ?? entryLine(key, syntax, entry, scope),
    ...(key === 'volumes' ? policyLines(entry, scope) : []),
  ]);
  // A new position of an entry replaces the tasks too.
  return lines.length > 0 ? lines : [{ key, text: 'reordered', isMinor: true }];
}

/** `setting` is the name of a label without `swarm.volume.`. */
export function policyRule(volume: string, setting: string, scope: Scope): Rule {
  return { key: `volumes.${local(volume, scope)}.${volumePolicyKey(setting)}`, kind: 'text' };
}

function entriesOf(changes: readonly FieldChange[]): Entry[] {
  const split = changes.map((change) => {
    const [, id = '', field = ''] = /^\[(.*?)\]\.([A-Z].*)$/s.exec(change.Path) ?? [];
    return { ...change, id, field };
  });
  return [...groupBy(split, ({ id }) => id)].map(([id, own]) => {
    const unchanged: Fields = Object.assign({}, ...own.map(({ Unchanged }) => Unchanged));
    const side = (which: 'From' | 'To'): Fields | undefined => {
      const isAbsent =
        own.some((one) => MARKERS.includes(one.field) && one[which] === undefined) ||
        (/^\d+$/.test(id) &&
          Object.keys(unchanged).length === 0 &&
          own.every((one) => one[which] === undefined));
      if (isAbsent) return undefined;
      return { ...unchanged, ...Object.fromEntries(own.map((one) => [one.field, one[which]])) };
    };
    return { id, from: side('From'), to: side('To') };
  });
}

/** Drops the entries that only moved, and pairs the others by their identity. */
function matched(entries: readonly Entry[], { identity }: Syntax): Entry[] {
  const whole = (fields: Fields) =>
    JSON.stringify(
      Object.entries(fields)
        .filter(([, value]) => value !== undefined)
        .sort(),
    );
  let removed = entries.flatMap(({ id, from }) => (from ? { id, fields: from } : []));
  let added = entries.flatMap(({ id, to }) => (to ? { id, fields: to } : []));
  const pairs: Entry[] = [];
  const keys: ((one: { id: string; fields: Fields }) => string)[] = [
    ({ fields }) => whole(fields),
    ({ id, fields }) => identity?.(fields) ?? `[${id}]`,
    ({ id, fields }) => fields['PublishedPort'] ?? `[${id}] ${whole(fields)}`,
  ];
  for (const keyOf of keys) {
    const candidates = groupBy(removed, keyOf);
    added = added.filter((one) => {
      const old = candidates.get(keyOf(one))?.shift();
      if (old && keyOf !== keys[0]) pairs.push({ id: one.id, from: old.fields, to: one.fields });
      return !old;
    });
    removed = [...candidates.values()].flat();
  }
  return [
    ...removed.map(({ id, fields }) => ({ id, from: fields, to: undefined })),
    ...pairs,
    ...added.map(({ id, fields }) => ({ id, from: undefined, to: fields })),
  ];
}

/** Joins consecutive ports, since the user wrote `8000-8010:8000-8010`. */
function withPortRanges(entries: readonly Entry[]): Entry[] {
  const numbers = ['PublishedPort', 'TargetPort'];
  const shifted = (fields: Fields | undefined, by: number, join = false): Fields | undefined =>
    fields &&
    Object.fromEntries(
      Object.entries(fields).map(([path, value]) => {
        if (!value || !numbers.includes(path)) return [path, value];
        return [path, `${join ? `${value}-` : ''}${Number(value) + by}`];
      }),
    );
  const text = ({ from, to }: Entry, by: number) =>
    JSON.stringify([from, to].map((one) => one && Object.entries(shifted(one, by) ?? {}).sort()));
  const runs: { first: Entry; more: number }[] = [];
  for (const entry of entries) {
    const run = runs.at(-1);
    if (run && text(run.first, run.more + 1) === text(entry, 0)) run.more++;
    else runs.push({ first: entry, more: 0 });
  }
  return runs.map(({ first, more }) =>
    more === 0
      ? first
      : { ...first, from: shifted(first.from, more, true), to: shifted(first.to, more, true) },
  );
}

function entryLine(key: string, syntax: Syntax, entry: Entry, scope: Scope): Line {
  const { id } = entry;
  const [from, to] = [entry.from, entry.to].map(
    (fields) => fields && (syntax.normalize?.(fields, id, scope) ?? fields),
  );
  const short = (fields: Fields, within = scope) => syntax.short(fields, id, within);
  if (!to) return { key, text: `- ${short(from ?? {})}` };
  const details = detailsOf(syntax, from ?? {}, to);
  const suffix = details.length > 0 ? ` (${details.join(', ')})` : '';
  if (!from) return { key, text: `+ ${short(to)}${suffix}` };
  // Two objects may differ only in the stack's prefix.
  const [before, after] =
    [scope, { ...scope, stack: undefined }]
      .map((within) => [short(from, within), short(to, within)])
      .find(([a, b]) => a !== b) ?? [];
  if (before !== undefined) return { key, text: `${before} → ${after}${suffix}` };
  return { key, text: `~ ${short(to)}${suffix}`, isMinor: suffix === '' };
}

function detailsOf({ details = {} }: Syntax, from: Fields, to: Fields): string[] {
  return [...new Set([...Object.keys(from), ...Object.keys(to)])].flatMap((path) => {
    const mapping = Object.keys(details).find((one) => one.endsWith('.') && path.startsWith(one));
    const rule = ruleIn(details, mapping ?? path);
    if (!rule) return [];
    const effective = (value: string | undefined) =>
      mapping || (value !== '' && value !== rule.byDefault) ? value : undefined;
    const [From, To] = [effective(from[path]), effective(to[path])];
    // Hidden and abbreviated values are equal as text, but an option is here only if it has changed.
    if (From === To && (From === undefined || !path.includes('.') || path === 'File.Name'))
      return [];
    const text = (value: string | undefined) =>
      value && rule.kind === 'list' ? `[${listIn(value)?.join(', ') ?? value}]` : value;
    const values = { From: text(from[path] || undefined), To: text(to[path] || undefined) };
    return `${rule.key}${mapping ? path.slice(mapping.length) : ''}: ${transition(rule.kind, values)}`;
  });
}

/** A config or secret that holds a file of a relative bind mount. The user has never seen its name. */
function projectFileLine({ id, from, to }: Entry): Line | undefined {
  const sign = !from ? '+' : to ? '~' : '-';
  if (id.startsWith(`${SEED_DIRECTORY}/`))
    return { key: 'volumes', text: `${sign} ${id.split('/').slice(3).join('/') || '.'} ${SEEDED}` };
  const [first, second = first] = [from, to].flatMap((one) =>
    one ? (OF_PROJECT.exec(one['ConfigName'] ?? one['SecretName'] ?? '')?.[1] ?? '') : [],
  );
  if (!id.startsWith('/') || !first || first !== second) return undefined;
  return { key: 'volumes', text: `${sign} ${id} (copied from the project)` };
}

function policyLines({ id, from = {}, to }: Entry, scope: Scope): Line[] {
  const paths = to ? Object.keys(to).filter(isPolicy) : [];
  return paths.flatMap((path) =>
    valueLines(policyRule(to?.['Source'] ?? id, path.slice(POLICY.length), scope), {
      From: from[path],
      To: to?.[path],
    }),
  );
}

function isPolicy(path: string): boolean {
  return path.startsWith(POLICY) && path !== SEED;
}

function resource(fields: Fields, name: string): string {
  return fields[`DiscreteResourceSpec.${name}`] ?? fields[`NamedResourceSpec.${name}`] ?? UNKNOWN;
}

function local(name: string, { stack }: Scope): string {
  return stack && name.startsWith(`${stack}_`) ? name.slice(stack.length + 1) : name;
}
