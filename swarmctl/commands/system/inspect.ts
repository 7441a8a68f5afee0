import { type Command, Option } from 'commander';
import type { Info } from '../../../common/api/docker/objects.ts';
import { ApiError } from '../../client/client.ts';
import { containerPath } from '../../container/paths.ts';
import { imagePath } from '../../images/reference.ts';
import type { Context } from '../../output/context.ts';
import { inspectAll } from '../../output/inspect.ts';

interface InspectFlags {
  format?: string;
  size?: boolean;
  type?: string;
}

interface Kind {
  readonly name: string;
  readonly path: (name: string) => string;
  /** Only managers serve this kind. */
  readonly swarm?: boolean;
}

const named = (collection: string) => (name: string) =>
  `/${collection}/${encodeURIComponent(name)}`;

/** In lookup order. */
const KINDS: readonly Kind[] = [
  { name: 'container', path: (name) => containerPath(name, 'json') },
  { name: 'image', path: (name) => imagePath(name, 'json') },
  { name: 'network', path: named('networks') },
  { name: 'volume', path: named('volumes') },
  { name: 'service', path: named('services'), swarm: true },
  { name: 'task', path: named('tasks'), swarm: true },
  { name: 'node', path: named('nodes'), swarm: true },
  { name: 'secret', path: named('secrets'), swarm: true },
  { name: 'config', path: named('configs'), swarm: true },
];

export function register(program: Command, context: Context): void {
  program
    .command('inspect')
    .description('Show details of any object: container, image, network, service, node, …')
    .argument('<name...>')
    .option('-f, --format <template>', 'output format: a Go template or "json"')
    .option('-s, --size', 'include disk usage (containers only)')
    .addOption(
      new Option('--type <type>', 'look up only objects of this type').choices(
        KINDS.map(({ name }) => name),
      ),
    )
    .action((names: string[], flags: InspectFlags) => {
      const noun = flags.type ?? 'object';
      return inspectAll(
        context,
        names,
        flags.format,
        (name) => find(context, name, flags),
        (name) => `Error: No such ${noun}: ${name}`,
      );
    });
}

/** The first kind that has an object of this name. Throws ApiError 404 if none does. */
async function find(context: Context, name: string, flags: InspectFlags): Promise<unknown> {
  const query = flags.size ? { size: 1 } : {};
  const wanted = KINDS.filter((kind) => !flags.type || kind.name === flags.type);
  let code: string | undefined;
  let manages: boolean | undefined;
  for (const kind of wanted) {
    if (kind.swarm && !flags.type) {
      manages ??= (await context.api.get<Info>('/info')).Swarm.ControlAvailable;
      if (!manages) continue;
    }
    try {
      return await context.api.get(kind.path(name), kind.name === 'container' ? query : {});
    } catch (error) {
      if (!notThisKind(error)) throw error;
      if (error.status === 404) code = error.code;
    }
  }
  throw new ApiError(404, `No such object: ${name}`, code);
}

/** A name that is invalid for one kind may be valid for another. */
function notThisKind(error: unknown): error is ApiError {
  return (
    error instanceof ApiError &&
    (error.status === 404 || (error.status === 400 && /invalid reference/.test(error.message)))
  );
}
