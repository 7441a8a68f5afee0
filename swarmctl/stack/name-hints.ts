/** Catches the names that mean a service in Compose, and something else here. */
import type { Command } from 'commander';
import {
  CLUSTER_VOLUMES_PATH,
  type ClusterVolumes,
} from '../../common/api/data/cluster-volumes.ts';
import type { ServiceObject } from '../../common/api/docker/objects.ts';
import type { StackObject } from '../../common/api/stacks/stack.ts';
import { CliError } from '../base/cli-error.ts';
import { filtersQuery } from '../client/client.ts';
import { queryEveryNode } from '../client/every-node.ts';
import type { Context } from '../output/context.ts';
import { escapeLine } from '../output/text-output.ts';
import { findMember } from './members.ts';
import { findProjectName, findProjectStack, namesProject, type ProjectFlags } from './project.ts';

const UNKNOWN_SERVICE =
  /service (\S+) not found|no such (?:container|task or service|service, task or node): (\S+)/i;
const UNKNOWN_VOLUME = /volume (\S+) not found|get (\S+): no such volume|has volume (\S+?):?\s/i;

/** Replaces the project's short names in the command's first operand, which may be a list. */
export async function expandShortNames(context: Context, command: Command): Promise<void> {
  const { type = 'service' } = command.opts();
  if (type !== 'service' && type !== 'task') return;
  const stack = await findProjectStack(context, {}).catch(() => undefined);
  if (!stack) return;
  const expand = async (word: string) =>
    // `why STACK` means the stack, also if one of its services has that name.
    command.name() === 'why' && word === stack.Name && !command.opts()['type']
      ? word
      : fullName(context, stack, word);
  const [operand] = command.processedArgs;
  command.processedArgs[0] = await (Array.isArray(operand)
    ? Promise.all(operand.map(expand))
    : expand(operand));
}

/** A service's exact name outranks a short name, which outranks a node and any ID prefix. */
async function fullName({ api }: Context, stack: StackObject, word: string): Promise<string> {
  const [, key = word, slot = ''] = findMember(stack, word)
    ? []
    : (/^(.+)(\.\d+)$/.exec(word) ?? []);
  const member = findMember(stack, key);
  if (!member || member.Name === key) return word;
  const others = await api.get<ServiceObject[]>('/services', filtersQuery([`name=${key}`]));
  return others.some(({ Spec }) => Spec.Name === key) ? word : member.Name + slot;
}

/** For a failed lookup by a command that takes only full names. */
export async function suggestFullName(context: Context, failure: string): Promise<void> {
  const [service, volume] = [UNKNOWN_SERVICE, UNKNOWN_VOLUME].map((pattern) =>
    pattern.exec(failure)?.slice(1).find(Boolean),
  );
  if (!service && !volume) return;
  const hint = await findProjectStack(context, {})
    .then(
      (stack) =>
        stack && (volume ? volumeHint(context, stack, volume) : serviceHint(stack, service)),
    )
    .catch(() => undefined);
  if (hint) context.err.write(`${escapeLine(hint)}\n`);
}

function serviceHint({ Services }: StackObject, word?: string): string | undefined {
  const member = Services.find(({ Key, Name }) => Key === word && Name !== word);
  return (
    member &&
    `Did you mean service ${member.Name}? The short name ${word} works in "swarmctl stack" commands.`
  );
}

async function volumeHint(
  context: Context,
  stack: StackObject,
  word: string,
): Promise<string | undefined> {
  const name = `${stack.Name}_${word}`;
  const { answer } = await queryEveryNode(context.api, (api) =>
    api.get<ClusterVolumes>(CLUSTER_VOLUMES_PATH, filtersQuery([`name=${name}`])),
  );
  return answer.Volumes.some(({ Name }) => Name === name)
    ? `Did you mean volume ${name}?`
    : undefined;
}

/** `stack up web` would start a second copy of the whole project, as a new stack. */
export async function checkNewStackName(
  context: Context,
  name: string,
  services: readonly string[],
  flags: ProjectFlags,
): Promise<void> {
  const isService = services.includes(name);
  if (!(isService || /\.ya?ml$/.test(name)) || namesProject(flags)) return;
  if (name === (await findProjectName(context, flags).catch(() => name))) return;
  const meant = isService ? `that service, use --service ${name}` : `that file, use -f ${name}`;
  const message = `"${name}" names a new stack for the whole project. To deploy ${meant}. To name the stack, use -p NAME.`;
  // Scripts for 0.2.0 keep working.
  if (context.input.isTTY) throw new CliError(message);
  context.err.write(`WARNING: ${message}\n`);
}
