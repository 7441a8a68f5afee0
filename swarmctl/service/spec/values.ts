import { InvalidArgumentError } from 'commander';
import { CliError } from '../../base/cli-error.ts';

export type Preference = { Spread: { SpreadDescriptor: string } };

export function parsePreference(text: string): Preference {
  const match = /^spread=(.+)$/.exec(text);
  if (!match) throw new InvalidArgumentError(`"${text}": use spread=node.labels.NAME.`);
  return { Spread: { SpreadDescriptor: match[1] as string } };
}

/** "name:IP" to the "IP name" of the spec. */
export function hostLine(text: string): string {
  const separator = text.search(/[:=]/);
  if (separator < 1) throw new CliError(`invalid --host "${text}": use HOST:IP`);
  if (/:\/\/|^[^:=]+:\d+$/.test(text)) {
    throw new CliError(
      `invalid --host "${text}": use HOST:IP for /etc/hosts. To choose the daemon, put -H directly after 'swarmctl'`,
    );
  }
  return `${text.slice(separator + 1)} ${text.slice(0, separator)}`;
}
