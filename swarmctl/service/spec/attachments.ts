import { InvalidArgumentError } from 'commander';
import { splitPair } from '../../../common/base/text.ts';
import { VIP_OPTION } from '../../../common/docker/networks/network-options.ts';
import { CliError } from '../../base/cli-error.ts';
import { parseFields, parseFileMode } from '../../options/parse.ts';
import type { Context } from '../../output/context.ts';
import { type FileKind, fetchVersions, REFERENCE_KEYS } from '../file-versions.ts';

export interface NetworkFlag {
  readonly Target: string;
  readonly Aliases?: string[];
  readonly DriverOpts?: Record<string, string>;
}

/** `--network`: a name, or name=…,alias=…,ip=…,driver-opt=k=v. */
export function parseNetwork(text: string): NetworkFlag {
  if (!text.includes('=')) return { Target: text };
  const aliases: string[] = [];
  const options: Record<string, string> = {};
  let target = '';
  for (const [key, value] of parseFields(text)) {
    if (key === 'name') target = value;
    else if (key === 'alias') aliases.push(value);
    else if (key === 'ip') options[VIP_OPTION] = value;
    else if (key === 'driver-opt') options[splitPair(value)[0]] = splitPair(value)[1];
    else throw new InvalidArgumentError(`"${text}": unknown field ${key}.`);
  }
  if (target === '') throw new InvalidArgumentError(`"${text}": name is missing.`);
  return {
    Target: target,
    ...(aliases.length > 0 ? { Aliases: aliases } : {}),
    ...(Object.keys(options).length > 0 ? { DriverOpts: options } : {}),
  };
}

export interface FileFlag {
  readonly source: string;
  readonly target: string;
  readonly uid: string;
  readonly gid: string;
  readonly mode: number;
}

const DEFAULT_MODE = 0o444;

/** `--secret` and `--config`: a name, or source=…,target=…,uid=…,gid=…,mode=…. */
export function parseFile(text: string): FileFlag {
  const fields = text.includes('=') ? Object.fromEntries(parseFields(text)) : { source: text };
  const { source, src, target = source ?? src, uid = '0', gid = '0', mode, ...rest } = fields;
  const [unknown] = Object.keys(rest);
  if (unknown !== undefined) throw new InvalidArgumentError(`"${text}": unknown field ${unknown}.`);
  const name = source ?? src;
  if (!name || !target) throw new InvalidArgumentError(`"${text}": source is required.`);
  const bits = mode === undefined ? DEFAULT_MODE : parseFileMode(mode);
  return { source: name, target, uid, gid, mode: bits };
}

/** References to secrets or configs by id, as the spec wants them. A base name means its latest version. */
export async function resolveFiles(
  context: Context,
  kind: FileKind,
  files: readonly FileFlag[],
): Promise<Record<string, unknown>[]> {
  const { id, name } = REFERENCE_KEYS[kind];
  const versions = await fetchVersions(
    context,
    kind,
    files.map(({ source }) => source),
  );
  return files.map((file, index) => {
    const object = versions[index]?.[0];
    if (!object) throw new CliError(`${kind} not found: ${file.source}`);
    return {
      File: { Name: file.target, UID: file.uid, GID: file.gid, Mode: file.mode },
      [id]: object.ID,
      [name]: object.Spec.Name,
    };
  });
}

/** Networks by id; each must be one that services can use. */
export async function resolveNetworks(
  context: Context,
  networks: readonly NetworkFlag[],
): Promise<NetworkFlag[]> {
  return Promise.all(
    networks.map(async (network) => {
      const path = `/networks/${encodeURIComponent(network.Target)}`;
      const { Id } = await context.api.get<{ Id: string }>(path, { scope: 'swarm' });
      return { ...network, Target: Id };
    }),
  );
}
