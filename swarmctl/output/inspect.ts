import type { Command } from 'commander';
import { stringifyJson } from '../../common/formats/json/exact.ts';
import { isNotFound } from '../client/client.ts';
import { type Context, describeError, print, withErrorCode } from './context.ts';
import { compile, render } from './list.ts';

/** Adds the subcommand that shows objects of a kind as the API has them. It may get more options. */
export function addInspect(
  parent: Command,
  context: Context,
  init: {
    readonly kind: string;
    readonly fetch: (name: string, flags: Readonly<Record<string, unknown>>) => Promise<unknown>;
    readonly missing: (name: string) => string;
    /** Adds `--pretty`, and prints its output. */
    readonly pretty?: (names: string[]) => Promise<void>;
  },
): Command {
  const { fetch, kind, missing, pretty } = init;
  const command = parent
    .command('inspect')
    .description(`Show details of ${kind}s`)
    .argument(`<${kind}...>`)
    .option('-f, --format <template>', 'output format: a Go template or "json"');
  if (pretty) command.option('--pretty', 'print a human-readable summary');
  return command.action((names: string[], flags) =>
    pretty && flags.pretty
      ? pretty(names)
      : inspectAll(context, names, flags.format, (name) => fetch(name, flags), missing),
  );
}

/**
 * Fetches each name and prints the objects: a JSON array, one JSON per line (`json`), or a template
 * per object. What is found is printed also when something else is missing.
 */
export async function inspectAll(
  context: Context,
  names: readonly string[],
  format: string | undefined,
  fetch: (name: string) => Promise<unknown>,
  missing: (name: string) => string,
): Promise<void> {
  const found: unknown[] = [];
  const problems: string[] = [];
  for (const name of names) {
    try {
      found.push(await fetch(name));
    } catch (error) {
      context.exit.lastError = error;
      const gone = isNotFound(error);
      problems.push(gone ? withErrorCode(missing(name), error) : describeError(error));
    }
  }
  printObjects(context, found, format);
  for (const problem of problems) context.err.write(`${problem}\n`);
  if (problems.length > 0) context.exit.code = 1;
}

function printObjects(context: Context, objects: readonly unknown[], format?: string): void {
  if (!format) {
    print(context, stringifyJson(objects, 4));
  } else if (format === 'json') {
    for (const object of objects) print(context, stringifyJson(object));
  } else {
    const template = compile(format);
    for (const object of objects) print(context, render(template, object));
  }
}
