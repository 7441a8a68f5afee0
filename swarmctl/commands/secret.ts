import { createReadStream } from 'node:fs';
import type { Command } from 'commander';
import type { Versioned } from '../../common/api/docker/objects.ts';
import { readAtMost } from '../../common/async/read-at-most.ts';
import { CliError } from '../base/cli-error.ts';
import { filtersQuery } from '../client/client.ts';
import { collect, filterOption, toMap } from '../options/parse.ts';
import { type Context, forEachName, print } from '../output/context.ts';
import { ago, labelsText, naturalCompare } from '../output/human.ts';
import { addInspect } from '../output/inspect.ts';
import { type Column, LIST_FORMAT, printList } from '../output/list.ts';
import { removeEach } from '../output/remove.ts';
import { type RotateFlags, rotate } from '../service/rotate.ts';

interface SecretObject extends Versioned {
  readonly Spec: {
    readonly Name: string;
    readonly Labels: Readonly<Record<string, string>> | null;
    /** Base 64; of configs only, secrets are not given out. */
    readonly Data?: string;
    readonly Driver?: { readonly Name: string };
  };
}

interface CreateFlags {
  driver?: string;
  label: string[];
  templateDriver?: string;
}

type Kind = 'secret' | 'config';

/** The largest config; secrets may have half of it, as the managers say. */
const DATA_BYTES_MAX = 1000 * 1024;

/** `swarmctl secret …` and `swarmctl config …`, which differ in little. */
export function register(program: Command, context: Context): void {
  for (const kind of ['secret', 'config'] as const) {
    const group = program.command(kind).description(`Manage ${kind}s`);
    addCreate(group, context, kind);
    addList(group, context, kind);
    const fetch = (name: string) => context.api.get<SecretObject>(pathOf(kind, name));
    addInspect(group, context, {
      kind,
      fetch,
      missing: (name) => `Error response from daemon: ${kind} ${name} not found`,
      pretty: (names) =>
        forEachName(context, names, async (name) => prettyPrint(context, await fetch(name))),
    });
    group
      .command('rotate')
      .description(
        `Store new data as a new version of a ${kind}, and update the services that use it`,
      )
      .argument(`<${kind}>`)
      .argument('<file|->')
      .option('-d, --detach', 'return without waiting for the services to converge')
      .option('-q, --quiet', 'do not print progress')
      .action(async (name: string, file: string, flags: RotateFlags) =>
        rotate(context, kind, name, await readData(context, file), flags),
      );
    group
      .command('rm')
      .alias('remove')
      .description(`Remove ${kind}s`)
      .argument(`<${kind}...>`)
      .action((names: string[]) => removeEach(context, names, (name) => pathOf(kind, name)));
  }
}

function addCreate(group: Command, context: Context, kind: Kind): void {
  const command = group
    .command('create')
    .description(`Create a ${kind} from a file or from stdin (-)`)
    .argument(`<${kind}>`)
    .argument(kind === 'secret' ? '[file|-]' : '<file|->')
    .option('-l, --label <key=value>', 'set a label', collect, [])
    .option(
      '--template-driver <name>',
      'template driver; "golang" expands the data as a Go template for each task',
    );
  if (kind === 'secret')
    command.option('-d, --driver <name>', 'external secret driver that provides the data');
  command.action((name: string, file: string | undefined, flags: CreateFlags) =>
    create(context, kind, name, file, flags),
  );
}

async function create(
  context: Context,
  kind: Kind,
  name: string,
  file: string | undefined,
  flags: CreateFlags,
): Promise<void> {
  if (flags.driver && file) throw new CliError('a secret that uses --driver cannot have a file');
  if (!flags.driver && !file) throw new CliError('secret file is required');
  const { driver, templateDriver } = flags;
  const { ID } = await context.api.post<{ ID: string }>(`/${kind}s/create`, {
    body: {
      Name: name,
      Labels: toMap(flags.label),
      ...(file ? { Data: await readData(context, file) } : {}),
      ...(driver ? { Driver: { Name: driver } } : {}),
      ...(templateDriver ? { Templating: { Name: templateDriver } } : {}),
    },
  });
  print(context, ID);
}

async function readData(context: Context, file: string): Promise<string> {
  const from = file === '-' ? 'STDIN' : file;
  const source = file === '-' ? context.input : createReadStream(file);
  const tooLong = () => new Error(`it is larger than ${DATA_BYTES_MAX / 1024} KiB`);
  const data = await readAtMost(source, DATA_BYTES_MAX, tooLong).catch((error: Error) => {
    throw new CliError(`error reading from ${from}: ${error.message}`);
  });
  if (file === '-' && data.length === 0)
    throw new CliError('error reading from STDIN: data is empty');
  return data.toString('base64');
}

function addList(group: Command, context: Context, kind: Kind): void {
  group
    .command('ls')
    .alias('list')
    .description(`List ${kind}s`)
    .option(...filterOption('id, label or name'))
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'print IDs only')
    .action(async (flags: { filter: string[]; format?: string; quiet?: boolean }) => {
      const query = filtersQuery(flags.filter);
      const objects = await context.api.get<SecretObject[]>(`/${kind}s`, query);
      objects.sort((a, b) => naturalCompare(a.Spec.Name, b.Spec.Name));
      printList(context, objects, columns(kind), flags, ({ ID }) => ID);
    });
}

function columns(kind: Kind): Column<SecretObject>[] {
  const now = Date.now();
  const driver: Column<SecretObject> = {
    key: 'Driver',
    header: 'DRIVER',
    value: ({ Spec }) => Spec.Driver?.Name ?? '',
  };
  return [
    { key: 'ID', header: 'ID', value: ({ ID }) => ID },
    { key: 'Name', header: 'NAME', value: ({ Spec }) => Spec.Name },
    ...(kind === 'secret' ? [driver] : []),
    { key: 'CreatedAt', header: 'CREATED', value: ({ CreatedAt }) => ago(CreatedAt, now) },
    { key: 'UpdatedAt', header: 'UPDATED', value: ({ UpdatedAt }) => ago(UpdatedAt, now) },
    { key: 'Labels', header: 'LABELS', value: ({ Spec }) => labelsText(Spec.Labels), hidden: true },
  ];
}

function prettyPrint(context: Context, { ID, CreatedAt, UpdatedAt, Spec }: SecretObject): void {
  const labels = Object.entries(Spec.Labels ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
  const lines = [
    `ID:              ${ID}`,
    `Name:            ${Spec.Name}`,
    ...(labels.length > 0 ? ['Labels:'] : []),
    ...labels.map(([key, value]) => ` - ${key}=${value}`),
    ...(Spec.Driver ? [`Driver:          ${Spec.Driver.Name}`] : []),
    `Created at:      ${CreatedAt}`,
    `Updated at:      ${UpdatedAt}`,
    ...(Spec.Data === undefined
      ? []
      : ['Data:', Buffer.from(Spec.Data, 'base64').toString('utf8')]),
  ];
  print(context, lines.join('\n'));
}

function pathOf(kind: Kind, name: string): string {
  return `/${kind}s/${encodeURIComponent(name)}`;
}
