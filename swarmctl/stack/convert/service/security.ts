import { resolve } from 'node:path';
import type { ContainerSpec } from '../../../../common/api/docker/service-spec.ts';
import { parseSeccompProfile } from '../../../../common/docker/containers/seccomp-parser.ts';
import { decodeText } from '../../../../common/formats/text-file.ts';
import { CONFIG_FILE_LIMITS } from '../../../../common/limits/config-file.ts';
import type { Mapping } from '../../../compose/project.ts';
import { withSecurityOption } from '../../../service/spec/security.ts';
import type { ServiceScope } from '../scope.ts';
import { nonEmpty } from '../values.ts';

type Security = Pick<ContainerSpec, 'Labels' | 'Privileges' | 'CapabilityAdd' | 'CapabilityDrop'>;

/** Some security options are container labels, so the result has `Labels` with those added. */
export function convertSecurity(scope: ServiceScope, Labels: Mapping): Security {
  const { cap_add, cap_drop, security_opt = [] } = scope.service;
  const added = capabilities(cap_add);
  let security: Security = {
    Labels,
    // Never absent, as with `docker stack deploy`.
    Privileges: {},
    CapabilityAdd: nonEmpty(added),
    CapabilityDrop: nonEmpty(capabilities(cap_drop).filter((name) => !added.includes(name))),
  };
  for (const [index, option] of security_opt.entries()) {
    const report = scope.report.at('security_opt', index);
    security =
      report.attempt(() => withSecurityOption(security, withProfile(scope, option))) ?? security;
  }
  return security;
}

/** In the normal form that Docker's CLI sends. */
function capabilities(names: readonly string[] = []): string[] {
  const upper = names.map((name) => name.trim().toUpperCase());
  if (upper.includes('ALL')) return ['ALL'];
  return [...new Set(upper.map((name) => name.replace(/^(CAP_)?/, 'CAP_')))].sort();
}

/** A seccomp profile is named by its file, and sent as its text. */
function withProfile({ stack: { files, loaded } }: ServiceScope, option: string): string {
  const [, file] = /^seccomp[=:](?!(?:unconfined|builtin)$)(.+)$/.exec(option) ?? [];
  if (!file) return option;
  const bytes = files.read(resolve(loaded.directory, file), CONFIG_FILE_LIMITS.clientFile.max);
  // Decoding would change the line ends in a deployed spec, and so restart its tasks.
  const profile = /^\s*\{[^\0]/.test(bytes.toString('latin1')) ? `${bytes}` : decodeText(bytes);
  parseSeccompProfile(profile);
  return `seccomp=${profile}`;
}
