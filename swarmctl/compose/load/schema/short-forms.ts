import { cleanPath } from '../../../../common/data/names.ts';
import { IS_WINDOWS, isWindowsPath } from '../../../base/platform/paths.ts';
import { expandPortSpec, splitPortSpec } from '../../../options/port-spec.ts';
import type { ModelPath, Mount, Port } from '../../project.ts';
import {
  child,
  errorAt,
  isList,
  isMapping,
  itemsOf,
  pathText,
  type Tree,
  textAt,
  treeOf,
  withEntries,
} from '../tree.ts';
import { absolutePath, isAbsolutePath } from './scalars.ts';
import type { Scope } from './schema.ts';
import { shellWords } from './shell-words.ts';

type Expand = (tree: Tree, scope: Scope, path: ModelPath) => Tree;
type Fail = (problem: string) => never;

function failAt({ at }: Tree, path: ModelPath): Fail {
  return (problem) => {
    throw errorAt(at, `${pathText(path)}: ${problem}`);
  };
}

/** For a short form that is a string. */
export function fromString(toLong: (text: string, fail: Fail) => unknown): Expand {
  return (tree, _scope, path) =>
    typeof tree.value === 'string' ? treeOf(toLong(tree.value, failAt(tree, path)), tree.at) : tree;
}

/** For a mapping whose short form is a list of strings. */
export function fromList(toEntry: (text: string, fail: Fail) => [string, unknown]): Expand {
  return (tree, _scope, path) => {
    if (!isList(tree.value)) return tree;
    const entries = stringItems(tree, path).map(({ text, at, fail }) => {
      const [key, value] = toEntry(text, fail);
      return [key, treeOf(value, at)] as const;
    });
    return { at: tree.at, value: new Map(entries) };
  };
}

function stringItems(tree: Tree, path: ModelPath) {
  return itemsOf(tree).flatMap((item, index) => {
    if (item.tag === '!reset') return [];
    const fail: Fail = failAt(item, [...path, index]);
    if (isMapping(item.value)) fail('must be a string; quote it, or remove the "-" of each item');
    if (typeof item.value !== 'string') fail('must be a string');
    return [{ text: item.value, at: item.at, fail }];
  });
}

export const oneOrMany = fromString((text) => [text]);

/** `KEY=VALUE`, or `KEY` for null. */
export function splitAssignment(text: string): [string, string | null] {
  const at = text.indexOf('=');
  return at < 0 ? [text, null] : [text.slice(0, at), text.slice(at + 1)];
}

export const expandCommand: Expand = (tree, scope, path) => {
  if (typeof tree.value !== 'string') return tree;
  const split = shellWords(tree.value) ?? failAt(tree, path)('unbalanced quotes or parentheses');
  if (split.operator) {
    const cut = `${pathText(path)} ends at "${split.operator}", since no shell runs it`;
    scope.warn(tree.at, `${cut}; write sh -c '…' to use one`);
  }
  return treeOf(split.words, tree.at);
};

/** To `HOST=ADDRESS`, one address each. */
export const expandHosts: Expand = (tree, _scope, path) => {
  const entry = (host: string, address: unknown, from: Tree) => {
    if (!/^[^:=]+$/.test(host) || typeof address !== 'string') {
      return failAt(from, path)('write HOST=ADDRESS');
    }
    return treeOf(`${host}=${address.replace(/^\[(.+)\]$/, '$1')}`, from.at);
  };
  if (isMapping(tree.value)) {
    const kept = [...tree.value].filter(([, { tag }]) => tag !== '!reset');
    const value = kept.flatMap(([host, addresses]) =>
      (isList(addresses.value) ? addresses.value : [addresses]).map((one) =>
        entry(host, one.value, one),
      ),
    );
    return { at: tree.at, value };
  }
  if (!isList(tree.value)) return tree;
  const value = stringItems(tree, path).flatMap(({ text, at, fail }) => {
    const cut = text.indexOf(text.includes('=') ? '=' : ':');
    if (cut < 0) fail('write HOST=ADDRESS');
    const addresses = text.slice(cut + 1).split(',');
    return addresses.map((one) => entry(text.slice(0, cut), one, treeOf(text, at)));
  });
  return { at: tree.at, value };
};

export const expandPorts: Expand = (tree, scope, path) => {
  if (!isList(tree.value)) return tree;
  const value = tree.value.flatMap((item, index) => {
    const isShort = typeof item.value === 'string' || typeof item.value === 'number';
    if (!isShort || item.tag === '!reset') return [item];
    const ports = parsePorts(`${item.value}`, failAt(item, [...path, index]));
    scope.budget.spend('values', ports.length, item.at);
    return ports.map((port) => treeOf(port, item.at));
  });
  return { at: tree.at, value };
};

/** `[[IP:]PUBLISHED:]TARGET[/PROTOCOL]`, where both ports may be ranges. */
function parsePorts(text: string, fail: Fail): Port[] {
  const invalid = (why: string) => fail(`invalid port "${text}": ${why}`);
  // Compose ignores anything after a second slash.
  const spec = splitPortSpec(text.split('/', 2).join('/'));
  const expanded = expandPortSpec(spec, invalid, { lowest: 0 });
  const ports = expanded.map(({ ip, ...port }) => ({ mode: 'ingress', host_ip: ip, ...port }));
  // Compose orders a range as text.
  return ports.sort((a, b) => (`${a.target}` < `${b.target}` ? -1 : 1));
}

/** Also resolves the source of a bind mount. */
export const expandMount: Expand = (short, scope, path) => {
  const tree = fromString(parseMount)(short, scope, path);
  if (child(tree, 'relative')) failAt(tree, path)('unknown key "relative"');
  if (textAt(tree, 'type') !== 'bind') return tree;
  const source = textAt(tree, 'source') ?? failAt(tree, path)('a bind mount needs a "source"');
  // No node has a drive or a share of this machine, so its files are copied like the project's.
  const isLocal = IS_WINDOWS && isWindowsPath(source) && !source.startsWith('\\\\.\\');
  if (isAbsolutePath(source) && !isLocal) return tree;
  return withEntries(tree, [
    ['source', treeOf(absolutePath(source, scope), child(tree, 'source')?.at ?? tree.at)],
    ['relative', treeOf(true, tree.at)],
  ]);
};

/** `[SOURCE:]TARGET[:OPTIONS]`. As in Compose, a single letter before a colon is a Windows drive. */
function parseMount(text: string, fail: Fail): Mount {
  const parts = text.length <= 2 ? [text] : text.split(/(?<!(?:^|:)\p{L}):/u);
  if (parts.length > 3 || parts.includes('')) {
    fail(`invalid volume "${text}": write [SOURCE:]TARGET[:OPTIONS]`);
  }
  const [source, target = '', flags = ''] = parts.length === 1 ? [undefined, text] : parts;
  const options = flags.split(',');
  const last = (pattern: RegExp) => options.findLast((option) => pattern.test(option));
  const isBind = /^(?:[./~]|\\\\|\p{L}:)/u.test(source ?? '');
  const propagation = last(/^r?(?:private|shared|slave)$/);
  const selinux = last(/^[zZ]$/) as 'z' | 'Z' | undefined;
  const nocopy = options.includes('nocopy') || undefined;
  return {
    type: isBind ? 'bind' : 'volume',
    source,
    target: cleanPath(target),
    read_only: last(/^r[ow]$/) === 'ro' || undefined,
    bind: isBind || propagation || selinux ? { propagation, selinux } : undefined,
    volume: (!isBind && text.length > 2) || nocopy ? { nocopy } : undefined,
  };
}

export const expandDevice = fromString((text, fail) => {
  const [source, target, permissions = 'rwm', ...rest] = text.split(':');
  if (rest.length > 0) fail('write SOURCE[:TARGET[:PERMISSIONS]], or use the long form');
  return { source, target: target || source, permissions };
});

/** `external: {name: x}` is the old spelling of `external: true` with `name: x`. */
export const expandExternal: Expand = (tree, scope, path) => {
  const external = child(tree, 'external');
  if (!external || !isMapping(external.value)) return tree;
  const flag = ['external', treeOf(true, external.at)] as const;
  const name = child(external, 'name');
  if (!name) return withEntries(tree, [flag]);
  if ((child(tree, 'name') ?? name).value !== name.value) {
    failAt(name, path)('"name" and "external.name" differ; keep only "name"');
  }
  scope.warn(name.at, 'external.name is deprecated; write "name" and "external: true"');
  return withEntries(tree, [flag, ['name', name]]);
};
