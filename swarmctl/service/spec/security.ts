// Maps `--security-opt` and Compose's `security_opt` onto a service's container spec.
import type { ContainerSpec, Privileges } from '../../../common/api/docker/service-spec.ts';
import {
  changeOptionList,
  optionValues,
  withOption,
} from '../../../common/workloads/options/labels.ts';
import { boolean, expected, oneOf } from '../../../common/workloads/options/values.ts';

export type SecurityFields = Pick<ContainerSpec, 'Labels' | 'Privileges'>;

const LABEL_OPTION = 'security-opt';

const FIELDS: ReadonlyMap<string, keyof Privileges> = new Map([
  ['apparmor', 'AppArmor'],
  ['label', 'SELinuxContext'],
  ['no-new-privileges', 'NoNewPrivileges'],
  ['seccomp', 'Seccomp'],
]);
const NAMES = [...FIELDS.keys(), 'systempaths', 'writable-cgroups'];
const SELINUX_PARTS = new Map(
  ['User', 'Role', 'Type', 'Level'].map((part) => [part.toLowerCase(), part]),
);
const NO_SELINUX_LABEL = { Disable: false, User: '', Role: '', Type: '', Level: '' };

/**
 * Adds `NAME[=VALUE]` or `NAME:VALUE`. The value of `seccomp` is `unconfined`, `builtin` or the
 * JSON text of a profile. Throws SWM_INVALID_ARGUMENT.
 */
export function withSecurityOption<T extends SecurityFields>(container: T, option: string): T {
  const { name, value } = split(option);
  const base = name === 'label' ? container : withoutSecurityOption(container, name);
  const field = (change: Privileges): T => ({
    ...base,
    Privileges: { ...base.Privileges, ...change },
  });
  const label = (text: string): T => ({
    ...base,
    Labels: changeOptionList(base.Labels ?? {}, LABEL_OPTION, [`${name}=${text}`]),
  });
  if (name === 'no-new-privileges') return field({ NoNewPrivileges: boolean(value ?? 'true') });
  if (name === 'writable-cgroups') return label(`${boolean(value ?? 'true')}`);
  if (!value) throw expected(`${name}=VALUE`, option);
  if (name === 'seccomp') return field({ Seccomp: seccomp(value) });
  if (name === 'label') return field({ SELinuxContext: selinux(base.Privileges, value) });
  if (name === 'apparmor' && value === 'unconfined') {
    return field({ AppArmor: { Mode: 'disabled' } });
  }
  return label(value);
}

/** Removes an option by its name, with any value. Throws SWM_INVALID_ARGUMENT for an unknown name. */
export function withoutSecurityOption<T extends SecurityFields>(container: T, option: string): T {
  const { name } = split(option);
  const { Labels, Privileges } = container;
  const field = FIELDS.get(name);
  const others = optionValues(Labels ?? {}, LABEL_OPTION).filter(
    (entry) => !entry.startsWith(`${name}=`),
  );
  return {
    ...container,
    ...(Labels && { Labels: withOption(Labels, LABEL_OPTION, others) }),
    ...(Privileges && field && { Privileges: { ...Privileges, [field]: undefined } }),
  };
}

function split(option: string): { name: string; value: string | undefined } {
  const [, name = option, value] = /^([^=:]+)[=:](.*)$/s.exec(option) ?? [];
  return { name: oneOf(NAMES, name), value };
}

function seccomp(value: string): NonNullable<Privileges['Seccomp']> {
  if (value === 'unconfined') return { Mode: 'unconfined' };
  if (value === 'builtin') return { Mode: 'default' };
  return { Mode: 'custom', Profile: Buffer.from(value).toString('base64') };
}

function selinux(
  before: Privileges | undefined,
  value: string,
): NonNullable<Privileges['SELinuxContext']> {
  const context = before?.SELinuxContext ?? NO_SELINUX_LABEL;
  if (value === 'disable') return { ...context, Disable: true };
  const [key = '', ...rest] = value.split(':');
  const part = SELINUX_PARTS.get(key);
  if (!part) throw expected('disable, user:…, role:…, type:… or level:…', value, ['disable']);
  return { ...context, [part]: rest.join(':') };
}
