import { resolve } from 'node:path';
import { InvalidArgumentError } from 'commander';
import type { Ulimit } from '../../common/api/docker/objects.ts';
import { errorMessage } from '../../common/base/errors.ts';
import {
  type DeviceRequest,
  deviceSource,
  gpuRequest,
} from '../../common/docker/containers/devices.ts';
import { exactInteger } from '../../common/formats/json/large-integer.ts';
import { readTextFile } from '../../common/formats/text-file.ts';
import { CONFIG_FILE_LIMITS } from '../../common/limits/config-file.ts';
import { withoutBrackets } from '../../common/net/ip-port.ts';
import { CliError } from '../base/cli-error.ts';
import { parseJsonObject } from './json.ts';
import { refuseWindowsSource } from './mount.ts';
import { collectParsed, parseBytes } from './parse.ts';

export interface RestartPolicy {
  readonly Name: string;
  readonly MaximumRetryCount: number;
}

/** no, always, unless-stopped, on-failure[:max-retries] */
export function parseRestart(text: string): RestartPolicy {
  const [, name, count] = /^(no|always|unless-stopped|on-failure)(?::(\d+))?$/.exec(text) ?? [];
  if (name && (count === undefined || name === 'on-failure')) {
    return { Name: name, MaximumRetryCount: Number(count ?? 0) };
  }
  throw new InvalidArgumentError(
    `"${text}" is not no, always, unless-stopped or on-failure[:MAX-RETRIES].`,
  );
}

export interface VolumeOption {
  /** SOURCE:TARGET[:OPTIONS], or only the target of an anonymous volume. */
  readonly bind?: string;
  readonly anonymous?: string;
}

/** `--volume`. A source that begins with a dot is a path from here. */
export function parseVolume(text: string): VolumeOption {
  refuseWindowsSource(text);
  const [source = '', target, options, ...more] = text.split(':');
  if (target === undefined) return { anonymous: source };
  if (more.length > 0 || target === '' || source === '') {
    throw new InvalidArgumentError(`"${text}": use [SOURCE:]TARGET[:OPTIONS].`);
  }
  const path = source.startsWith('.') ? resolve(source) : source;
  return { bind: [path, target, ...(options === undefined ? [] : [options])].join(':') };
}

/** HOST:IP or HOST=IP, as the API wants it. */
export function parseHost(text: string): string {
  const [, host, address] = /^([^:=]+)[:=](.+)$/.exec(text) ?? [];
  if (host && address) return `${host}:${withoutBrackets(address)}`;
  throw new InvalidArgumentError(`"${text}": use HOST:IP.`);
}

/** A seccomp profile is named by its file, and sent as its text. */
export function securityOption(text: string): string {
  const [, profile] = /^seccomp[=:](.+)$/.exec(text) ?? [];
  if (profile === undefined || ['unconfined', 'builtin'].includes(profile)) return text;
  try {
    const json = readTextFile(profile, CONFIG_FILE_LIMITS.clientFile);
    return `seccomp=${JSON.stringify(parseJsonObject(json, 'the file'))}`;
  } catch (error) {
    const reason = (error as Error).message;
    throw new CliError(`opening seccomp profile (${profile}) failed: ${reason}`, 125);
  }
}

const STREAMS = ['stdin', 'stdout', 'stderr'];

export function parseStream(text: string): string {
  if (STREAMS.includes(text.toLowerCase())) return text.toLowerCase();
  throw new InvalidArgumentError('Valid streams are STDIN, STDOUT and STDERR.');
}

/** name=soft[:hard] */
export function parseUlimit(text: string): Ulimit {
  const match = /^(\w+)=(-?\d+)(?::(-?\d+))?$/.exec(text);
  if (!match) throw new InvalidArgumentError(`"${text}": use NAME=SOFT[:HARD].`);
  const soft = exactInteger(match[2] as string);
  return {
    Name: match[1] as string,
    Soft: soft,
    Hard: match[3] === undefined ? soft : exactInteger(match[3]),
  };
}

export const parseSwap = (text: string): number => (text === '-1' ? -1 : parseBytes(text));

export const DEVICE_SYNTAX = 'HOST[:CONTAINER][:rwm], or a CDI name such as vendor.com/gpu=0';

/** Validates a `--device` value. */
export function parseDevice(text: string): string {
  try {
    deviceSource(text);
    return text;
  } catch (error) {
    throw new InvalidArgumentError(`${errorMessage(error)}.`);
  }
}

export function parseGpus(text: string): DeviceRequest {
  const request = gpuRequest(text);
  if (request) return request;
  throw new InvalidArgumentError(`"${text}": use all, a count, or device=ID[,ID…].`);
}

export const ULIMIT = [
  '--ulimit <name=soft[:hard]>',
  'set a resource limit, e.g. nofile=1024:2048',
  collectParsed(parseUlimit),
  [] as Ulimit[],
] as const;
