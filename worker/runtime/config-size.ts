import { ENGINE_LIMITS } from '../../common/limits/engine.ts';
import { checkLimit, type Limit } from '../../common/limits/limit.ts';

/** Limits on the entries of lists and maps, by their path: `HostConfig.Devices`. */
export type EntryLimits = Readonly<Record<string, Limit>>;

const SHOWN_KEY_LENGTH = 64;

/**
 * Bounds every string, list and map of a configuration, so that a field added later has a limit too.
 * The depth must be bounded already. Throws SWM_INVALID_ARGUMENT.
 */
export function checkConfigSize(name: string, config: object, own: EntryLimits = {}): void {
  let values = 0;
  let characters = 0;
  const visit = (value: unknown, path: string): void => {
    checkLimit(ENGINE_LIMITS.values, name, ++values);
    if (typeof value === 'string') addText(value, path);
    if (typeof value !== 'object' || value === null) return;
    const keys = Object.keys(value);
    const limit = Object.hasOwn(own, path) ? own[path] : undefined;
    checkLimit(limit ?? ENGINE_LIMITS.entries, path || name, keys.length);
    const isList = Array.isArray(value);
    for (const key of keys) {
      const shown = key.slice(0, SHOWN_KEY_LENGTH);
      const inner = isList ? `${path}[${key}]` : path ? `${path}.${shown}` : shown;
      if (!isList) addText(key, inner);
      visit((value as Record<string, unknown>)[key], inner);
    }
  };
  const addText = ({ length }: string, path: string) => {
    checkLimit(ENGINE_LIMITS.string, path, length);
    characters += length;
    checkLimit(ENGINE_LIMITS.characters, name, characters);
  };
  visit(config, '');
}
