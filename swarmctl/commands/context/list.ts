import { readdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Command } from 'commander';
import { DEFAULT_HOST } from '../../client/client.ts';
import { DEFAULT_CONTEXT, selectContext, selectHost } from '../../contexts/selection.ts';
import {
  contextHost,
  contextPaths,
  listContexts,
  newContext,
  requireContext,
  type StoredContext,
} from '../../contexts/store.ts';
import { type Context, print } from '../../output/context.ts';
import { inspectAll } from '../../output/inspect.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';

export function register(group: Command, context: Context): void {
  const current = () => selectContext(context.targetFlags ?? {}, context);
  group
    .command('ls')
    .alias('list')
    .description('List contexts; * marks the current one')
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'only show names')
    .action((flags: ListOptions) => list(context, current(), flags));
  group
    .command('show')
    .description('Print the name of the current context')
    .action(() => print(context, current()));
  group
    .command('inspect')
    .description('Show details of contexts, by default of the current one')
    .argument('[context...]')
    .option('-f, --format <template>', 'output format: a Go template or "json"')
    .action((names: string[], { format }: ListOptions) => {
      const wanted = names.length > 0 ? names : [current()];
      return inspectAll(context, wanted, format, (name) => inspect(context, name), String);
    });
}

async function list(context: Context, current: string, flags: ListOptions): Promise<void> {
  const rows = [defaultContext(context), ...(await listContexts(context))];
  if (!rows.some(({ Name }) => Name === current)) rows.push({ Name: current });
  const isCurrent = ({ Name }: StoredContext) => Name === current;
  const columns: Column<StoredContext>[] = [
    {
      key: 'Name',
      header: 'NAME',
      value: (row) => row.Name,
      cell: (row) => (isCurrent(row) ? `${row.Name} *` : row.Name),
    },
    { key: 'Current', header: 'CURRENT', value: () => '', data: isCurrent, hidden: true },
    {
      key: 'Description',
      header: 'DESCRIPTION',
      value: (row) => `${row.Metadata?.Description ?? ''}`,
    },
    { key: 'DockerEndpoint', header: 'ENDPOINT', value: (row) => contextHost(row) ?? '' },
    {
      key: 'Error',
      header: 'ERROR',
      value: (row) => (contextHost(row) ? '' : 'missing or damaged'),
    },
  ];
  printList(context, rows, columns, flags, ({ Name }) => Name);
}

async function inspect(context: Context, name: string): Promise<object> {
  if (name === DEFAULT_CONTEXT) return { ...defaultContext(context), TLSMaterial: {} };
  const { meta, tls } = contextPaths(context.env, name);
  const files = await readdir(tls).catch(() => []);
  return {
    ...requireContext(context.env, name),
    TLSMaterial: files.length > 0 ? { docker: files } : {},
    Storage: { MetadataPath: dirname(meta), TLSPath: dirname(tls) },
  };
}

function defaultContext({ env, targetFlags = {} }: Context): StoredContext {
  const host = selectHost(targetFlags, env);
  const Description = host ? 'from -H or the environment' : 'the daemon on this machine';
  return newContext(DEFAULT_CONTEXT, host ?? DEFAULT_HOST, { Description });
}
