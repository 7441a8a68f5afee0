import { type Command, InvalidArgumentError } from 'commander';
import type { StackMember } from '../../../common/api/stacks/commands.ts';
import { CliError } from '../../base/cli-error.ts';
import { shellWords } from '../../compose/load/schema/shell-words.ts';
import { consoleSize } from '../../container/session.ts';
import { aliasFlag, refuseFlag } from '../../options/docker-flags.ts';
import { environment } from '../../options/environment.ts';
import { collect, toMap } from '../../options/parse.ts';
import { askYesNo } from '../../options/prompt.ts';
import type { Context } from '../../output/context.ts';
import { findStack } from '../../stack/api.ts';
import { applyActions, fetchMembers, serviceKey } from '../../stack/lifecycle.ts';
import { isStopped, planActions } from '../../stack/lifecycle-plan.ts';
import { findMember, indexOption } from '../../stack/members.ts';
import { runOneOff } from '../../stack/one-off.ts';
import {
  addProcessOptions,
  commandWords,
  type ProcessFlags,
  streamsOf,
} from '../../stack/process-flags.ts';
import {
  addProjectOptions,
  hasProjectFile,
  type ProjectFlags,
  projectName,
  projectStack,
} from '../../stack/project.ts';
import { warnOfUndeployed } from '../../stack/undeployed.ts';

interface RunFlags extends ProcessFlags, ProjectFlags {
  readonly deps: boolean;
  readonly entrypoint?: string[];
  readonly envFromFile: string[];
  readonly label: string[];
  readonly quiet?: boolean;
  readonly rm?: boolean;
  readonly withRegistryAuth?: boolean;
}

const NO_TRAFFIC = 'a one-off job gets no traffic; use "swarmctl port-forward"';
const AS_DEPLOYED = 'the job copies the deployed service; change that with "swarmctl stack deploy"';
const REFUSED = {
  '--build': AS_DEPLOYED,
  '--cap-add <list>': AS_DEPLOYED,
  '--cap-drop <list>': AS_DEPLOYED,
  '--dry-run': 'the effect of a command cannot be predicted',
  '--name <name>': 'the managers name the job, and --detach prints that name',
  '--publish <port>': NO_TRAFFIC,
  '--remove-orphans': 'use "swarmctl stack deploy --prune"',
  '-P, --service-ports': NO_TRAFFIC,
  '--use-aliases': NO_TRAFFIC,
  '-v, --volume <mount>':
    "the job runs on a node, with the service's mounts; pass files through stdin",
};

export function register(stack: Command, context: Context): void {
  const command = addProcessOptions(stack.command('run'))
    .description(
      "Run a command in a new container with a service's image, networks, secrets and data",
    )
    .argument('<service>', 'its name in the Compose file')
    .argument('[command...]', "default: the service's")
    .option('--entrypoint <command>', "replace the service's entrypoint", parseEntrypoint)
    .option('--env-from-file <file>', 'read environment variables from a file', collect, [])
    .addOption(indexOption())
    .option('-l, --label <key=value>', 'add a label to the container', collect, [])
    .option('--no-deps', 'do not start stopped dependencies, nor use sidecars')
    .option('-q, --quiet', 'print no progress')
    .option('--rm', 'remove a detached job when it exits; others are always removed')
    .option('--with-registry-auth', 'send registry credentials if the service is not deployed yet');
  for (const [flags, reason] of Object.entries(REFUSED)) refuseFlag(command, flags, reason);
  refuseFlag(command, '--pull <policy>', AS_DEPLOYED, ['missing', 'policy']);
  for (const alias of ['--quiet-build', '--quiet-pull']) aliasFlag(command, alias, '--quiet');
  addProjectOptions(command).action((service: string, words: string[], flags: RunFlags) =>
    run(context, service, commandWords(words), flags),
  );
}

async function run(
  context: Context,
  word: string,
  words: readonly string[],
  flags: RunFlags,
): Promise<void> {
  if (flags.projectName?.includes(':'))
    throw new CliError(`-p names the stack, and publishes no port: ${NO_TRAFFIC}`);
  const { tty, stdin } = streamsOf(context, flags);
  const Env = environment(flags.envFromFile, flags.env, context);
  const clearsEntrypoint = flags.entrypoint?.length === 0;
  if (clearsEntrypoint && words.length === 0)
    throw new CliError('an empty --entrypoint requires a command');
  // Stdout is the command's alone.
  const aside: Context = Object.create(context, {
    out: { value: context.err },
    isTerminal: { value: false },
  });
  const mayAsk = Boolean(context.input.isTTY) && context.isTerminal && !flags.noTty;
  const { ID, Sidecars = [] } = await prepareService(aside, word, flags, mayAsk);
  const Sidecar =
    Sidecars.length > 0 ? findMember(await projectStack(context, flags), word)?.Sidecar : undefined;
  await runOneOff(context, ID, {
    ...(clearsEntrypoint ? { Entrypoint: words } : { Entrypoint: flags.entrypoint, Cmd: words }),
    Env,
    Labels: toMap(flags.label),
    User: flags.user,
    WorkingDir: flags.workdir,
    Tty: tty,
    OpenStdin: stdin,
    ConsoleSize: tty ? consoleSize(context) : undefined,
    Index: flags.index,
    Sidecar,
    JoinTask: Sidecars.length > 0 && flags.deps,
    Detach: flags.detach,
    AutoRemove: flags.rm,
  });
}

/** Deploys a missing service without starting it, and starts its stopped dependencies. */
async function prepareService(
  context: Context,
  word: string,
  flags: RunFlags,
  mayAsk: boolean,
): Promise<StackMember> {
  const name = await projectName(context, flags);
  let [stack, members] = await Promise.all([findStack(context, name), fetchMembers(context, name)]);
  const id = stack && findMember(stack, word)?.ID;
  const known = members.find(({ ID }) => ID === id);
  // An ordinary deploy skips a service behind a profile, so its changes are applied here.
  if ((!known || known.OnDemand) && (await hasProjectFile(context, flags))) {
    const { deployOnDemand } = await import('./deploy.ts');
    await deployOnDemand(context, known?.Key ?? word, flags);
    [stack, members] = await Promise.all([findStack(context, name), fetchMembers(context, name)]);
  } else if (known) {
    const subject = { stack: name, keys: [known.Key], extent: 'container' } as const;
    const differs = await warnOfUndeployed(context, flags, subject);
    if (differs && mayAsk && !(await askYesNo(context, 'Run the deployed version anyway?')))
      throw new CliError('Nothing was run.');
  }
  const key = serviceKey(stack ?? (await projectStack(context, flags)), word);
  const needed = planActions('start', members, [key], flags.deps);
  const stopped = members.filter(
    (one) => one.Key !== key && needed.has(one.Key) && (isStopped(one) || one.Sleeping),
  );
  if (stopped.length > 0)
    await applyActions(context, name, new Map(stopped.map(({ Key }) => [Key, 'start'])), flags);
  const member = members.find(({ Key }) => Key === key);
  if (member) return member;
  throw new CliError(`stack ${name} changed meanwhile: try again`);
}

function parseEntrypoint(text: string): string[] {
  const parsed = shellWords(text);
  if (parsed && !parsed.operator) return parsed.words;
  throw new InvalidArgumentError('It must be one command with balanced quotes.');
}
