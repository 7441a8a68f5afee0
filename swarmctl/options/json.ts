import { findJsonFault } from '../../common/formats/json/syntax.ts';
import { CliError } from '../base/cli-error.ts';

/** Throws CliError with the line. `JSON.parse` would quote the text, which may hold a password. */
export function parseJsonObject<T>(text: string, name: string): T {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    const fault = findJsonFault(text);
    const line = text.slice(0, fault.at).split('\n').length;
    const others = { empty: 'it is empty', trailing: 'text after the last value' };
    const reason = fault.kind === 'syntax' ? fault.reason : others[fault.kind];
    throw new CliError(`${name} is not valid JSON: line ${line}: ${reason}`);
  }
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as T;
  throw new CliError(`${name} does not contain a JSON object`);
}
