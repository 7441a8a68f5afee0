import { errorMessage, isSwarmError, SwarmError } from '../../base/errors.ts';
import { Template } from '../../formats/go-template/index.ts';
import { ENGINE_LIMITS } from '../../limits/engine.ts';
import { checkLimit } from '../../limits/limit.ts';
import { matchingTexts } from '../user-pattern.ts';
import type { LogOptionValues } from './option-reader.ts';

export const SHORT_ID = 12;
export const ATTRIBUTE_OPTIONS = ['labels', 'labels-regex', 'env', 'env-regex', 'tag'];

/** The container that a log belongs to. */
export interface LogSource {
  readonly id: string;
  readonly name: string;
  readonly imageId: string;
  readonly imageName: string;
  readonly command: readonly string[];
  readonly env: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
  readonly createdAt: number;
  /** The node's. */
  readonly hostname: string;
}

/** For trying a `tag` template before the container exists. */
export const SAMPLE_SOURCE: LogSource = {
  id: '0'.repeat(64),
  name: `service.1.${'0'.repeat(25)}`,
  imageId: `sha256:${'0'.repeat(64)}`,
  imageName: 'registry.example/team/image:latest',
  command: ['command'],
  env: [],
  labels: {},
  createdAt: 0,
  hostname: 'node',
};

export interface LogAttributes {
  /** The labels and variables selected by `labels`, `env`, `labels-regex` and `env-regex`. */
  readonly extra: Readonly<Record<string, string>>;
  /** The expanded `tag`, if the option is set. */
  readonly tag: string | undefined;
}

/** Throws SWM_INVALID_ARGUMENT for an invalid option. */
export function logAttributes(options: LogOptionValues, source: LogSource): LogAttributes {
  const extra = Object.fromEntries([
    ...chosen(options, 'labels', Object.entries(source.labels)),
    ...chosen(options, 'env', source.env.flatMap(variable)),
  ]);
  return { extra, tag: options['tag'] ? tagOf(options['tag'], source) : undefined };
}

type Entry = readonly [name: string, value: string];

function chosen(
  options: Readonly<Record<string, string>>,
  key: 'env' | 'labels',
  entries: readonly Entry[],
): Entry[] {
  const names = new Set((options[key] ?? '').split(','));
  const pattern = patternOf(options, `${key}-regex`);
  const all = entries.map(([name]) => name);
  const matching = new Set(pattern && matchingTexts(pattern, all, `log option ${key}-regex`));
  return entries.filter(([name]) => names.has(name) || matching.has(name));
}

function patternOf(
  options: Readonly<Record<string, string>>,
  key: `${'env' | 'labels'}-regex`,
): RegExp | undefined {
  const text = options[key];
  try {
    return text ? new RegExp(text) : undefined;
  } catch (error) {
    throw invalid(key, error);
  }
}

/** A variable without a value was unset in the client's environment. */
function variable(text: string): Entry[] {
  const equals = text.indexOf('=');
  return equals < 0 ? [] : [[text.slice(0, equals), text.slice(equals + 1)]];
}

function tagOf(text: string, source: LogSource): string {
  const { id, imageId, imageName, name, command } = source;
  const data = {
    ID: id.slice(0, SHORT_ID),
    FullID: id,
    Name: name,
    ImageID: imageId.replace('sha256:', '').slice(0, SHORT_ID),
    ImageFullID: imageId,
    ImageName: imageName,
    DaemonName: 'docker',
    Hostname: source.hostname,
    Command: command.join(' '),
    ContainerID: id,
    ContainerName: `/${name}`,
    ContainerImageID: imageId,
    ContainerImageName: imageName,
    ContainerEntrypoint: command[0] ?? '',
    ContainerArgs: command.slice(1),
    ContainerEnv: source.env,
    ContainerLabels: source.labels,
  };
  try {
    const tag = new Template(text).render(data);
    checkLimit(ENGINE_LIMITS.logTag, 'log option tag', tag.length);
    return tag;
  } catch (error) {
    // A template function may also throw a TypeError for a value of the wrong type.
    throw isSwarmError(error) ? error : invalid('tag', error);
  }
}

function invalid(key: string, error: unknown): SwarmError {
  const message = `invalid log option ${key}: ${errorMessage(error)}`;
  return new SwarmError('SWM_INVALID_ARGUMENT', message, { cause: error });
}
