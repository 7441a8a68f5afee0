/** Flags of the `docker` CLI that the help does not list: aliases, and those without an effect here. */
import { type Command, Option } from 'commander';
import { booleanOf } from '../../common/base/boolean.ts';
import { AliasOption } from '../../common/formats/flags/pflag-command.ts';

/** Makes `alias`, such as `--net`, a second name of a flag that the command already has. */
export function aliasFlag(command: Command, alias: string, name: string): Command {
  const target = command.options.find(({ long }) => long === name);
  if (!target) throw new Error(`${command.name()} has no flag ${name}`);
  return command.addOption(new AliasOption(alias, target));
}

/**
 * Fails the command with `reason` when the flag asks for something. An empty value, a switch that is
 * off and the `harmless` values ask for nothing.
 */
export function refuseFlag(
  command: Command,
  flags: string,
  reason: string,
  harmless: readonly string[] = [],
): Command {
  return onFlag(command, flags, reason, (name, value) => {
    const plain = flags.endsWith('<bool>') ? String(booleanOf(value ?? '')) : value;
    if (plain === '' || (plain !== undefined && harmless.includes(plain))) return;
    const code = 'commander.invalidArgument';
    command.error(`error: ${name} is not supported: ${reason}`, { code });
  });
}

/** Warns and goes on, for a flag that Docker ignores too or that cannot change the result. */
export function ignoreFlag(command: Command, flags: string, reason: string): Command {
  return onFlag(command, flags, reason, (name) => {
    command.configureOutput().writeErr?.(`WARNING: ${name} has no effect: ${reason}\n`);
  });
}

export function refuseContentTrust(command: Command): Command {
  const reason = 'image signatures are neither made nor verified; pin the image by digest';
  return refuseFlag(command, '--disable-content-trust <bool>', reason, ['true']);
}

function onFlag(
  command: Command,
  flags: string,
  reason: string,
  act: (name: string, value: string | undefined) => void,
): Command {
  const option = new Option(flags, reason).hideHelp();
  option.negate = false;
  return command
    .addOption(option)
    .on(`option:${option.name()}`, (value?: string) => act(`--${option.name()}`, value));
}
