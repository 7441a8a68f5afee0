import { ONE_OFF_LABEL } from '../../../common/api/stacks/commands.ts';
import { PRE_START_LABEL, type StackObject } from '../../../common/api/stacks/stack.ts';
import { MAIN_CONTAINER } from '../../../common/workloads/options/sidecars.ts';
import { CliError } from '../../base/cli-error.ts';
import { ApiError, ignoreNotFound } from '../../client/client.ts';
import { type Context, forEachName } from '../../output/context.ts';
import { naturalCompare } from '../../output/human.ts';
import { printSleeping } from '../../service/warnings.ts';
import { findStack, stackPath, stackServices } from '../../stack/api.ts';
import { findMember, unknownMemberText } from '../../stack/members.ts';
import {
  findProjectName,
  namesProject,
  type ProjectFlags,
  projectName,
} from '../../stack/project.ts';
import { type LogsFlags, printLogs, requestLogs } from './print-logs.ts';
import { serviceLogs, taskLogs } from './service-logs.ts';

type Flags = LogsFlags & ProjectFlags;

/** `stack logs [STACK] [SERVICE...]`, also of what was removed, and `stack logs [STACK] TASK`. */
export async function stackLogs(
  context: Context,
  words: readonly string[],
  flags: Flags,
): Promise<void> {
  const [first, ...rest] = words;
  if (first === undefined || namesProject(flags))
    return print(context, await projectName(context, flags), words, flags);
  const named = await findStack(context, first);
  if (named) return print(context, first, rest, flags, named);
  const project = await findProjectName(context, flags).catch(() => undefined);
  const deployed = project === undefined ? undefined : await findStack(context, project);
  if (deployed && findMember(deployed, first))
    return print(context, deployed.Name, words, flags, deployed);
  // Only the nodes know what was removed: a service of the project, a stack, or a task.
  const attempts = [
    ...(project === undefined || project === first
      ? []
      : [() => print(context, project, words, flags, deployed)]),
    () => print(context, first, rest, flags),
  ];
  let failure: unknown;
  for (const attempt of attempts) {
    try {
      return await attempt();
    } catch (error) {
      // A user who is limited to some stacks is refused any other name.
      const isUnknown = error instanceof ApiError && [403, 404].includes(error.status);
      if (!isUnknown && !(error instanceof NoSuchService)) throw error;
      failure ??= error;
    }
  }
  if (rest.length > 0 || !(await taskLogs(context, first, flags))) throw failure;
}

class NoSuchService extends CliError {}

async function print(
  context: Context,
  name: string,
  words: readonly string[],
  flags: Flags,
  known?: StackObject,
): Promise<void> {
  const stack = known ?? (await findStack(context, name));
  const members = words.map((word) => {
    const member = stack && findMember(stack, word);
    return (
      member ?? { Name: word.startsWith(`${name}_`) ? word : `${name}_${word}`, Sidecar: undefined }
    );
  });
  const services = (stack ? await stackServices(context, name) : []).filter(({ Spec }) => {
    const parent = Spec.Labels?.[PRE_START_LABEL] ?? Spec.Name;
    return words.length === 0 || members.some(({ Name }) => Name === parent);
  });
  const containersOf = (service: string) =>
    members.filter(({ Name }) => Name === service).map(({ Sidecar }) => Sidecar ?? MAIN_CONTAINER);
  const names = [...new Set(members.map(({ Name }) => Name))];
  const scope = words.length > 0 && {
    services: names,
    containers: names.flatMap((one) => containersOf(one).map((container) => `${one}/${container}`)),
  };
  try {
    const answer = await requestLogs(context, `${stackPath(name)}/logs`, { ...flags, ...scope });
    printSleeping(context, services);
    const highestSlot = Math.max(
      1,
      ...services.map(({ Spec }) => Spec.Mode?.Replicated?.Replicas ?? 1),
    );
    return await printLogs(context, answer, flags, { tty: false, highestSlot });
  } catch (error) {
    ignoreNotFound(error);
    const unknown = words.find((word) => !(stack && findMember(stack, word)));
    if (words.length === 1 && unknown && (await taskLogs(context, unknown, flags))) return;
    if (!stack) throw error;
    if (unknown) throw new NoSuchService(unknownMemberText(stack, unknown));
  }
  // A daemon before 0.4.0 has no such route.
  const each = services
    .filter(({ Spec }) => !Spec.Labels?.[ONE_OFF_LABEL])
    .map(({ Spec }) => Spec.Name)
    .sort(naturalCompare);
  const show = (some: readonly string[]) =>
    forEachName(context, some, (service) => {
      const containers = containersOf(service);
      return serviceLogs(context, service, {
        ...flags,
        containers: containers.length > 0 ? containers : undefined,
      });
    });
  await (flags.follow ? Promise.all(each.map((service) => show([service]))) : show(each));
}
