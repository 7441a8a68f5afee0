import { matchingTexts } from '../../../common/docker/user-pattern.ts';
import { errorMessage, isSwarmError, SwarmError } from '../../../common/errors.ts';
import { Template } from '../../../common/go-template/index.ts';
import { ENGINE_LIMITS } from '../../../common/limits/engine.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import type { ContainerRecord } from '../container/record.ts';

const SHORT_ID = 12;

/**
 * The attributes that `--details` adds to each log line: the labels and variables selected by the
 * options `labels`, `env`, `labels-regex` and `env-regex`, and the expanded `tag`. Throws
 * SWM_INVALID_ARGUMENT for an invalid option.
 */
export function logDetails(
  record: Pick<ContainerRecord, 'config' | 'hostConfig' | 'id' | 'imageId' | 'name'>,
): Record<string, string> {
  const { Config } = record.hostConfig.LogConfig ?? {};
  if (!Config) return {};
  const { Env, Labels } = record.config;
  return Object.fromEntries([
    ...chosen(Config, 'labels', Object.entries(Labels ?? {})),
    ...chosen(Config, 'env', (Env ?? []).flatMap(variable)),
    ...(Config['tag'] ? [['tag', tagOf(Config['tag'], record)] as const] : []),
  ]);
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

function tagOf(text: string, record: Parameters<typeof logDetails>[0]): string {
  const { config, id, imageId, name } = record;
  const data = {
    ID: id.slice(0, SHORT_ID),
    FullID: id,
    Name: name,
    ImageID: imageId.replace('sha256:', '').slice(0, SHORT_ID),
    ImageFullID: imageId,
    ImageName: config.Image,
    DaemonName: 'docker',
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
