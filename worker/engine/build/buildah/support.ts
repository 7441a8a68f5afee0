import { isSwarmError, SwarmError } from '../../../../common/base/errors.ts';
import {
  type Dockerfile,
  flagValues,
  type Instruction,
  jsonList,
  splitInstruction,
  splitWords,
} from '../../../../common/docker/dockerfile/parser.ts';
import type { ToolVersion } from '../../../../common/formats/tool-version.ts';
import { isTooOld, REQUIRED_PROGRAMS } from '../../../../common/system/required-programs.ts';
import { Variables } from '../../../runtime/image/dockerfile-variables.ts';
import { declareArguments, instructionsFor } from '../base-images.ts';

/** An instruction as buildah runs it: an ONBUILD trigger is unwrapped, and ADD sources are expanded. */
interface Step extends Pick<Instruction, 'name' | 'flags' | 'hasHeredoc'> {
  readonly sources: readonly string[];
}

interface Feature {
  readonly name: string;
  /** The first buildah release that has it. */
  readonly since: string;
  readonly isUsedBy: (step: Step) => boolean;
}

const HINT = 'Upgrade buildah, or install buildkitd and build with "docker buildx build".';
const GIT_URL = /^(git@|git:\/\/)|^https?:\/\/.*\.git(#.*)?$/;
const SAFE_MOUNT = /^--mount=([\w.=/-]+,)*type=(tmpfs|secret|ssh)(,[\w.=/-]+)*$/;

const FEATURES: readonly Feature[] = [
  { name: 'a heredoc', since: '1.33', isUsedBy: ({ hasHeredoc }) => hasHeredoc },
  { name: 'ADD of a Git repository', since: '1.38', isUsedBy: addsRepository },
  { name: 'RUN --mount=type=tmpfs', since: '1.24', isUsedBy: mountsTmpfs },
  flag('RUN', 'network', '1.30'),
  flag('ADD', 'checksum', '1.33'),
  flag('HEALTHCHECK', 'start-interval', '1.37'),
  flag('ADD', 'exclude', '1.38'),
  flag('COPY', 'exclude', '1.38'),
  flag('COPY', 'parents', '1.40'),
  flag('ADD', 'link', '1.41'),
  flag('COPY', 'link', '1.41'),
];

/** The releases that fix CVE-2024-11218, by branch. They also have the three earlier mount fixes. */
const MOUNT_FIXES = ['1.33.12', '1.35.5', '1.37.6'];

/**
 * Refuses a Dockerfile that this buildah cannot build, or cannot build safely. Throws
 * SWM_FAILED_PRECONDITION with the line and the version that is needed.
 */
export function checkDockerfile(
  version: ToolVersion,
  dockerfile: Dockerfile,
  init: { text: string; target: string; args: Readonly<Record<string, string>> },
): void {
  if (isTooOld('buildah', `${version}`)) {
    throw refusal(version, `builds need buildah ${REQUIRED_PROGRAMS.buildah.minimum}`);
  }
  const variables = new Variables([], dockerfile.escape);
  for (const instruction of instructionsFor(dockerfile, init.target)) {
    const step = stepOf(instruction, dockerfile.escape, variables, init.args);
    const where = `Dockerfile line ${instruction.line}`;
    checkSafe(version, step, where);
    // A trigger is only stored here, but its heredoc must be parsed.
    const used = instruction.name === 'ONBUILD' ? { ...step, name: 'ONBUILD' } : step;
    const missing = FEATURES.find(
      ({ since, isUsedBy }) => !version.isAtLeast(since) && isUsedBy(used),
    );
    if (missing) throw refusal(version, `${where}: ${missing.name} needs buildah ${missing.since}`);
  }
  if (!mountsSafely(version) && hidesMount(init.text, dockerfile)) {
    throw unsafeMount(version, 'Dockerfile');
  }
}

/** The same for the ONBUILD triggers of a base image, which run in the build that uses it. */
export function checkTriggers(
  version: ToolVersion,
  image: string,
  triggers: readonly string[],
): void {
  for (const trigger of triggers) {
    const where = `ONBUILD trigger of ${image}`;
    const parts = splitInstruction(trigger, '\\');
    const instruction = { ...parts, hasHeredoc: false, line: 1, endLine: 1 };
    checkSafe(version, stepOf(instruction, '\\', new Variables([]), {}), where);
    const parsed = { escape: '\\', instructions: [instruction] };
    if (!mountsSafely(version) && hidesMount(trigger, parsed)) throw unsafeMount(version, where);
  }
}

/** Before 1.27, buildah has no `--build-context`, and builds stages that nothing needs. */
export function isLegacy(version: ToolVersion): boolean {
  return version.isKnown && !version.isAtLeast('1.27');
}

/** Before 1.35, the layer cache does not notice that the text of a heredoc has changed. */
export function cachesCorrectly(version: ToolVersion, { instructions }: Dockerfile): boolean {
  return version.isAtLeast('1.35') || !instructions.some(({ hasHeredoc }) => hasHeredoc);
}

function checkSafe(version: ToolVersion, step: Step, where: string): void {
  const flags = step.name === 'RUN' ? step.flags : [];
  if (!mountsSafely(version) && flags.some(isUnsafeMount)) throw unsafeMount(version, where);
  if (addsRepository(step) && version.isAtLeast('1.38.1') && !version.isAtLeast('1.43.2')) {
    const risk = 'ADD of a Git repository can copy files of the host (CVE-2026-44517)';
    throw refusal(version, `${where}: ${risk}; it needs buildah 1.43.2`);
  }
}

function mountsSafely(version: ToolVersion): boolean {
  const isFixed = (fix: string) => version.isAtLeast(fix) && version.isOnBranchOf(fix);
  return version.isAtLeast('1.38.1') || MOUNT_FIXES.some(isFixed);
}

/** A mount is a bind mount unless it plainly says otherwise; buildah expands variables in flags. */
function isUnsafeMount(flag: string): boolean {
  if (!/mount|^[^=]*\$/i.test(flag)) return false;
  return !SAFE_MOUNT.test(flag) || flag.match(/type=/gi)?.length !== 1;
}

/**
 * Whether the text has more `--mount=` than the instructions have as flags. Old parsers differ from
 * Docker's over directives and heredocs, and may take such text for an instruction.
 */
function hidesMount(text: string, { instructions, escape: escapeChar }: Dockerfile): boolean {
  const lines = text.split('\n').map((line) => line.trimEnd());
  const flat = lines
    .filter((line) => !/^\s*(#|$)/.test(line))
    .join('\n')
    .replace(/[\\`]\n|["'\\`]/g, '');
  const parsed = instructions.flatMap((instruction) => {
    const { name, flags } = unwrapped(instruction, escapeChar);
    return name === 'RUN' ? flagValues(flags, 'mount') : [];
  });
  return flat.split('--mount=').length - 1 > parsed.length;
}

function stepOf(
  instruction: Instruction,
  escapeChar: string,
  variables: Variables,
  args: Readonly<Record<string, string>>,
): Step {
  const { name, flags, argument } = unwrapped(instruction, escapeChar);
  const step = { name, flags, hasHeredoc: instruction.hasHeredoc };
  const words = () => jsonList(argument) ?? splitWords(argument, escapeChar);
  try {
    if (name === 'ARG') declareArguments(words(), variables, args);
    if (name === 'ENV') for (const pair of variables.pairs(name, argument)) variables.set(...pair);
    const sources = name === 'ADD' ? words().slice(0, -1) : [];
    return { ...step, sources: sources.map((source) => variables.expand(source)) };
  } catch (error) {
    // Variables of the base image are unknown here, so buildah judges the expansion.
    const isExpansionError = isSwarmError(error) && error.message.startsWith('failed to process');
    if (!isExpansionError) throw error;
    return { ...step, sources: name === 'ADD' ? words().slice(0, -1) : [] };
  }
}

function unwrapped(instruction: Instruction, escapeChar: string) {
  const { name, argument } = instruction;
  return name === 'ONBUILD' ? splitInstruction(argument, escapeChar) : instruction;
}

function mountsTmpfs({ name, flags }: Step): boolean {
  return name === 'RUN' && flags.some((one) => /^--mount=(.*,)?type=tmpfs/.test(one));
}

function addsRepository({ name, sources }: Step): boolean {
  return name === 'ADD' && sources.some((source) => GIT_URL.test(source));
}

function flag(instruction: string, option: string, since: string): Feature {
  const isUsedBy = ({ name, flags }: Step) =>
    name === instruction && flags.some((one) => one.split('=')[0] === `--${option}`);
  return { name: `${instruction} --${option}`, since, isUsedBy };
}

function unsafeMount(version: ToolVersion, where: string): SwarmError {
  const advisories = 'CVE-2024-1753, CVE-2024-9407, CVE-2024-9675, CVE-2024-11218';
  const risk = `RUN --mount of type bind or cache can expose files of the host (${advisories})`;
  return refusal(
    version,
    `${where}: ${risk}; it needs buildah ${MOUNT_FIXES.join(', ')} or 1.38.1`,
  );
}

function refusal(version: ToolVersion, need: string): SwarmError {
  const message = `${need} or later, and this node has ${version}`;
  return new SwarmError('SWM_FAILED_PRECONDITION', message, { hint: HINT });
}
