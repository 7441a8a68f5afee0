import { SwarmError } from '../../../common/base/errors.ts';

/** What the options of --security-opt ask for. */
export interface SecurityOptions {
  readonly noNewPrivileges: boolean;
  /** `builtin`, `unconfined`, or the text of a profile. */
  readonly seccomp: string;
  /** The name of a profile, `unconfined`, or '' for the default one. */
  readonly apparmor: string;
  /** Whether the container may divide its own control group; undefined when it was not said. */
  readonly writableCgroups?: boolean;
}

const DEFAULTS: SecurityOptions = {
  noNewPrivileges: false,
  seccomp: 'builtin',
  apparmor: '',
};

/**
 * Reads `name=value` (or, as in old times, `name:value`); of two for the same thing, the later wins.
 * Throws SWM_INVALID_ARGUMENT for an option that is not known: to ignore it would leave the container
 * with less protection than was asked for.
 */
export function parseSecurityOptions(options: readonly string[]): SecurityOptions {
  return Object.assign({}, DEFAULTS, ...options.map(parseOne));
}

function parseOne(option: string): Partial<SecurityOptions> {
  const [, name = option, value] = /^([^=:]+)[=:](.*)$/s.exec(option) ?? [];
  switch (name) {
    case 'no-new-privileges':
      return { noNewPrivileges: truth(value, option) };
    case 'writable-cgroups':
      return { writableCgroups: truth(value, option) };
    case 'seccomp':
      if (value) return { seccomp: value };
      break;
    case 'apparmor':
      if (value) return { apparmor: value };
      break;
    case 'disable':
      if (value === undefined) return {};
      break;
    // As with Docker on a host without SELinux; creating the container warns.
    case 'label':
      if (value) return {};
      break;
  }
  throw new SwarmError('SWM_INVALID_ARGUMENT', `invalid --security-opt: "${shown(option)}"`, {
    hint: 'Valid options are no-new-privileges, seccomp=…, apparmor=…, writable-cgroups and label=disable.',
  });
}

/** As Docker reads it; the name alone means true. */
function truth(value: string | undefined, option: string): boolean {
  if (value === undefined || /^(1|t|true)$/i.test(value)) return true;
  if (/^(0|f|false)$/i.test(value)) return false;
  throw new SwarmError(
    'SWM_INVALID_ARGUMENT',
    `invalid --security-opt: "${shown(option)}" must be true or false`,
  );
}

const shown = (option: string): string => option.slice(0, 100);
