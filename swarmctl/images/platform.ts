import { CliError } from '../base/cli-error.ts';

export const PLATFORM_CHECK = [
  '--platform <os/arch>',
  'fail unless the image is for this platform',
] as const;

/** `os/arch[/variant]` as the JSON that the image routes take in their query. */
export function platformQuery(text: string | undefined): string | undefined {
  if (!text) return undefined;
  const [, os, architecture, variant] = /^([\w.-]+)\/([\w.-]+)(?:\/([\w.-]+))?$/.exec(text) ?? [];
  if (os) return JSON.stringify({ os, architecture, variant });
  throw new CliError(`invalid platform "${text}": expected os/arch[/variant], as in linux/arm64`);
}
