import { resolve } from 'node:path';
import { booleanOf } from '../../../common/boolean.ts';
import type { ContainerSpec, Privileges } from '../../../common/docker/api-service-spec.ts';
import { parseSeccompProfile } from '../../../common/docker/seccomp-parser.ts';
import { CONFIG_FILE_LIMITS } from '../../../common/limits/config-file.ts';
import type { Report } from './report.ts';
import type { ServiceScope } from './scope.ts';
import { nonEmpty } from './values.ts';

type Security = Pick<ContainerSpec, 'Privileges' | 'CapabilityAdd' | 'CapabilityDrop'>;

export function convertSecurity(scope: ServiceScope): Security {
  const { cap_add, cap_drop, security_opt = [] } = scope.service;
  const added = capabilities(cap_add);
  const options = security_opt.map((text, index) => {
    const report = scope.report.at('security_opt', index);
    return report.attempt(() => privilegeOf(scope, text, report));
  });
  return {
    // Never absent, as with `docker stack deploy`.
    Privileges: Object.assign({}, ...options),
    CapabilityAdd: nonEmpty(added),
    CapabilityDrop: nonEmpty(capabilities(cap_drop).filter((name) => !added.includes(name))),
  };
}

/** In the normal form that Docker's CLI sends. */
function capabilities(names: readonly string[] = []): string[] {
  const upper = names.map((name) => name.trim().toUpperCase());
  if (upper.includes('ALL')) return ['ALL'];
  return [...new Set(upper.map((name) => name.replace(/^(CAP_)?/, 'CAP_')))].sort();
}

function privilegeOf({ stack }: ServiceScope, text: string, report: Report): Privileges {
  const [name, value = 'true'] = text.split(/[:=](.*)/);
  if (name === 'no-new-privileges' && booleanOf(value) !== undefined) {
    return booleanOf(value) ? { NoNewPrivileges: true } : {};
  }
  if (name === 'apparmor' && value === 'unconfined') return { AppArmor: { Mode: 'disabled' } };
  if (name === 'label' && value === 'disable') {
    return { SELinuxContext: { Disable: true, User: '', Role: '', Type: '', Level: '' } };
  }
  if (name !== 'seccomp') {
    report.warn("ignored: tasks keep their node's default");
    return {};
  }
  if (value === 'unconfined') return { Seccomp: { Mode: 'unconfined' } };
  if (value === 'builtin') return { Seccomp: { Mode: 'default' } };
  const profile = stack.files.read(
    resolve(stack.loaded.directory, value),
    CONFIG_FILE_LIMITS.clientFile.max,
  );
  parseSeccompProfile(`${profile}`);
  return { Seccomp: { Mode: 'custom', Profile: profile.toString('base64') } };
}
