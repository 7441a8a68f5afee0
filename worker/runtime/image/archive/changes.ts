import { posix } from 'node:path';
import { abbreviate } from '../../../../common/base/abbreviate.ts';
import { invalid } from '../../../../common/base/errors.ts';
import { splitPair } from '../../../../common/base/text.ts';
import {
  isPortProtocol,
  parsePortRange,
  splitPortKey,
} from '../../../../common/docker/containers/ports.ts';
import {
  type Instruction,
  jsonList,
  parseDockerfile,
} from '../../../../common/docker/dockerfile/parser.ts';
import { ENGINE_LIMITS } from '../../../../common/limits/engine.ts';
import { IMAGE_LIMITS } from '../../../../common/limits/image.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import type { ContainerConfig } from '../../config-types.ts';
import { signalNumber } from '../../system/signals.ts';
import { Variables } from '../dockerfile-variables.ts';
import { healthcheckOf } from './healthcheck.ts';

type Draft = Partial<ContainerConfig>;
type Change = (argument: string, config: Draft, variables: Variables) => Draft;

const SHOWN_CHARACTERS = 100;

/**
 * Applies the Dockerfile instructions of `import --change` and `commit --change` to `base`. Variables
 * are those of `base` and of earlier instructions, or else of `inherited`. Throws SWM_INVALID_ARGUMENT.
 */
export function applyChanges(
  changes: readonly string[],
  base: Draft = {},
  inherited: readonly string[] = [],
): Draft {
  checkLimit(IMAGE_LIMITS.changes, 'changes', changes.length);
  for (const change of changes) checkLimit(IMAGE_LIMITS.change, 'changes', change.length);
  const given = changes.flatMap((change) => parseDockerfile(change).instructions);
  checkLimit(IMAGE_LIMITS.changes, 'changes', given.length);
  const sets = (name: string) => given.some((change) => change.name === name);
  // A new entrypoint drops the old command, which was its arguments.
  const start = sets('ENTRYPOINT') && !sets('CMD') ? { ...base, Cmd: null } : base;
  // A copy, whose maps the instructions extend in place: they may be large.
  let config: Draft = structuredClone(start);
  const variables = new Variables([...inherited, ...(base.Env ?? [])].map(splitPair));
  for (const instruction of given) {
    config = { ...config, ...apply(instruction, config, variables) };
  }
  return config;
}

function apply({ name, flags, argument }: Instruction, config: Draft, variables: Variables): Draft {
  const change = CHANGES[name];
  if (!change) throw invalid(`${abbreviate(name, SHOWN_CHARACTERS)} is not a valid change command`);
  if (argument === '') throw invalid(`${name} requires an argument`);
  return change([...flags, argument].join(' '), config, variables);
}

const CHANGES: Readonly<Record<string, Change>> = {
  CMD: (argument) => ({ Cmd: command(argument) }),
  ENTRYPOINT: (argument) => ({ Entrypoint: command(argument) }),
  ENV: (argument, { Env }, variables) => {
    const entries = new Map((Env ?? []).map((entry) => [splitPair(entry)[0], entry]));
    for (const [name, value] of variables.pairs('ENV', argument)) {
      entries.set(name, `${name}=${value}`);
      variables.set(name, value);
    }
    return { Env: [...entries.values()] };
  },
  EXPOSE: (argument, { ExposedPorts }, variables) => {
    const specs = variables.expand(argument).split(/\s+/).filter(Boolean);
    checkLimit(ENGINE_LIMITS.exposedPorts, 'ExposedPorts', specs.length);
    return { ExposedPorts: Object.assign(ExposedPorts ?? {}, keys(specs.map(exposedPort))) };
  },
  LABEL: (argument, { Labels }, variables) => ({
    Labels: Object.assign(Labels ?? {}, Object.fromEntries(variables.pairs('LABEL', argument))),
  }),
  HEALTHCHECK: (argument) => ({ Healthcheck: healthcheckOf(argument, command) }),
  ONBUILD: (argument, { OnBuild }) => ({ OnBuild: [...(OnBuild ?? []), argument] }),
  STOPSIGNAL: (argument, _, variables) => {
    const StopSignal = variables.expand(argument);
    signalNumber(StopSignal);
    return { StopSignal };
  },
  USER: (argument, _, variables) => ({ User: variables.expand(argument) }),
  VOLUME: (argument, { Volumes }, variables) => {
    const paths = (jsonList(argument) ?? argument.split(/\s+/)).map((one) => variables.expand(one));
    if (paths.includes('')) throw invalid('VOLUME specified can not be an empty string');
    return { Volumes: Object.assign(Volumes ?? {}, keys(paths)) };
  },
  WORKDIR: (argument, { WorkingDir }, variables) => ({
    WorkingDir: posix.resolve('/', WorkingDir ?? '', variables.expand(argument)),
  }),
};

function command(argument: string): string[] {
  return jsonList(argument) ?? ['/bin/sh', '-c', argument];
}

/** `80`, `53/UDP` or `7000-7002`. Like Docker, it drops the host part of `8080:80`. */
function exposedPort(spec: string): string {
  const container = spec.slice(spec.lastIndexOf(':') + 1).toLowerCase();
  const [ports, protocol, ...rest] = splitPortKey(container);
  const isValid = parsePortRange(ports) && isPortProtocol(protocol) && rest.length === 0;
  if (isValid) return `${ports}/${protocol}`;
  const found = abbreviate(spec, SHOWN_CHARACTERS);
  throw invalid(`invalid EXPOSE "${found}": expected PORT[-PORT][/tcp|udp|sctp]`);
}

const keys = (names: readonly string[]): Record<string, object> =>
  Object.fromEntries(names.map((name) => [name, {}]));
