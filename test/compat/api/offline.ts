import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { buildSync } from 'esbuild';
import ts from 'typescript';

interface CommandTree {
  readonly names: readonly string[];
  readonly options: readonly Flag[];
  readonly commands: readonly CommandTree[];
}

interface Flag {
  readonly long?: string;
  readonly short?: string;
  readonly hasValue: boolean;
  readonly sample?: unknown;
}

/** The entries of a built checkout that need no daemon. Only package.json says where its files are. */
export function observeOffline(checkout: string): string[] {
  const { bin } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8'));
  const swarmd = resolve(checkout, bin.swarmd);
  const swarmctl = resolve(checkout, bin.swarmctl);
  const scratch = mkdtempSync(join(tmpdir(), 'compat-'));
  try {
    const daemon = commandTree(swarmd, scratch);
    return [
      ...commandEntries(commandTree(swarmctl, scratch)),
      ...commandEntries(daemon),
      ...configOptions(swarmd, daemon.options, scratch).map((key) => `option swarmd.yaml ${key}`),
      ...literalEntries('swarmd', swarmd),
      ...literalEntries('swarmctl', swarmctl),
      ...raftExports(checkout),
    ];
  } finally {
    rmSync(scratch, { recursive: true });
  }
}

function commandTree(program: string, scratch: string): CommandTree {
  const file = join(scratch, 'commands.json');
  execFileSync(
    process.execPath,
    ['--import', resolve('test/compat/api/print-commands.mjs'), program],
    {
      env: { SWARM_COMMANDS_FILE: file, HOME: scratch },
    },
  );
  return JSON.parse(readFileSync(file, 'utf8'));
}

/** Aliases are listed like names, so swapping a name and its alias is compatible. */
function commandEntries({ names, options, commands }: CommandTree, parent = ''): string[] {
  return names.flatMap((name) => {
    const path = `${parent}${name}`;
    const flags = options.flatMap(({ long, short, hasValue }) => {
      const value = hasValue ? ' VALUE' : '';
      const spellings = [long, short && (long ? `${short}=${long}` : short)];
      return spellings.filter(Boolean).map((flag) => `flag ${path} ${flag}${value}`);
    });
    const children = commands.flatMap((command) => commandEntries(command, `${path} `));
    return [`command ${path}`, ...flags, ...children];
  });
}

const UNKNOWN_KEY = 'no-such-option';

/** The flags that swarmd also accepts as keys of its configuration file. */
function configOptions(swarmd: string, flags: readonly Flag[], scratch: string): string[] {
  if (!flags.some(({ long }) => long === '--config')) return [];
  const file = join(scratch, 'swarmd.yaml');
  // Every file ends in an unknown key and containerd's socket is missing, so no daemon starts.
  const firstError = (lines: readonly string[]) => {
    writeFileSync(file, [...lines, `${UNKNOWN_KEY}: x`].join('\n'));
    const paths = ['--state-dir', '--run-dir', '--containerd'].flatMap((flag) => [
      flag,
      join(file, 'missing'),
    ]);
    const { stdout, stderr } = spawnSync(process.execPath, [swarmd, '--config', file, ...paths]);
    const [, line, message = ''] = /swarmd\.yaml:(\d+):\d+(.*)/.exec(`${stdout}${stderr}`) ?? [];
    assert.ok(line, `swarmd reported no line of its configuration file: ${stdout}${stderr}`);
    return { index: Number(line) - 1, message };
  };
  const unknown = firstError([]).message;
  const samples = new Map(
    flags
      .filter(({ long, hasValue }) => long && hasValue && long !== '--config')
      .map(({ long = '', sample }) => [long.slice(2), sample ?? 'x']),
  );
  const accepted: string[] = [];
  let keys = [...samples.keys()];
  while (keys.length > 0) {
    const { index, message } = firstError(keys.map((key) => `${key}: ${samples.get(key)}`));
    // An invalid sample value still shows that its key is known.
    const isKnown = message !== unknown.replace(UNKNOWN_KEY, keys[index] ?? '');
    accepted.push(...keys.slice(0, isKnown ? index + 1 : index));
    keys = keys.slice(index + 1);
  }
  return accepted;
}

/**
 * Labels, driver options, headers, gRPC metadata, ALPN protocols, key derivation contexts and
 * environment variables. Many never show in a response, so they are read from the program's bundle.
 */
const NAMES = [
  /["`]((?:[xX]-|swarm[-/]|swarm\.[a-z]|com\.docker\.|\/cluster\/)[\w./-]*\w)(?=["`]|\$\{)/g,
  /["`](\/swarm\/\w+\/\d+)["`]/g,
  /["`](swarm-ts [a-z ]*[a-z]|swarm-images)(?=["`\\]| \$\{)/g,
  /(?:env\.|env\[")((?:SWARM|DOCKER)_[A-Z_]+)/g,
];

function literalEntries(name: string, program: string): string[] {
  const { outputFiles } = buildSync({
    entryPoints: [program],
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    minifyWhitespace: true,
    write: false,
  });
  const code = outputFiles[0]?.text ?? '';
  const matches = (pattern: RegExp) => Array.from(code.matchAll(pattern), ([, text = '']) => text);
  return [
    ...NAMES.flatMap(matches).map(
      (text) => `name ${name} ${text.replace(/^X-.*/, (header) => header.toLowerCase())}`,
    ),
    ...(name === 'swarmd' ? matches(/\b(SWM_[A-Z_]+)/g).map((text) => `error ${text}`) : []),
  ];
}

/** Values and types as a TypeScript user of the package sees them, with their public members. */
function raftExports(checkout: string): string[] {
  const root = resolve(checkout, 'node_modules/raft-ts');
  const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const entry = join(root, manifest.exports['.'].types);
  const program = ts.createProgram([entry], { noLib: true, types: [], strict: true });
  const checker = program.getTypeChecker();
  const module = checker.getSymbolAtLocation(program.getSourceFile(entry) as ts.SourceFile);
  return checker.getExportsOfModule(module as ts.Symbol).flatMap((exported) => {
    const isAlias = exported.flags & ts.SymbolFlags.Alias;
    const symbol = isAlias ? checker.getAliasedSymbol(exported) : exported;
    const meanings = [
      ['value', ts.SymbolFlags.Value, checker.getTypeOfSymbol(symbol)],
      ['type', ts.SymbolFlags.Type, checker.getDeclaredTypeOfSymbol(symbol)],
    ] as const;
    return meanings
      .filter(([, flags]) => symbol.flags & flags)
      .flatMap(([meaning, , type]) =>
        ['', ...membersOf(type)].map((member) => `export ${meaning} ${exported.name}${member}`),
      );
  });
}

function membersOf(type: ts.Type): string[] {
  if (type.isUnion()) return type.types.flatMap(membersOf);
  if (type.isStringLiteral()) return [` "${type.value}"`];
  const isPublic = ({ name, valueDeclaration }: ts.Symbol) =>
    !name.includes('#') &&
    !(valueDeclaration && ts.getCombinedModifierFlags(valueDeclaration) & ts.ModifierFlags.Private);
  return type
    .getProperties()
    .filter(isPublic)
    .map(({ name }) => `.${name}`);
}
