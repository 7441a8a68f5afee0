import { join } from 'node:path';
import { invalid } from '../../../../common/base/errors.ts';
import type { Mount } from '../../../../proto/gen/containerd/types.ts';
import { TaskReason } from '../../../../proto/gen/swarm/types.ts';
import { isBuiltFor, platformText } from '../../../runtime/image/store/platform.ts';
import type { Platform } from '../../../runtime/image/store/types.ts';
import { openRootfs, readOnlyMounts } from '../../../runtime/rootfs.ts';
import {
  binfmtEntries,
  HEADER_BYTES,
  handles,
  isForeignElf,
} from '../../../runtime/system/executable-formats.ts';
import type { RootedFs } from '../../../runtime/system/rooted-fs.ts';
import { withReason } from '../../failure-reason.ts';
import type { ContainerRecord } from '../../record/record.ts';
import { type CommandLookup, commandLookup, findCommand } from './command.ts';

/** The kernel's limit for scripts whose interpreter is a script. */
const INTERPRETERS_MAX = 4;
const PASSED_MAX = 200;

export interface PlatformCheck extends Pick<ContainerRecord, 'config' | 'imageId'> {
  readonly platform: Platform | undefined;
  readonly rootfs: readonly Mount[];
  readonly mountTargets: readonly string[];
  /** The container's directory. */
  readonly dir: string;
}

/**
 * Refuses containers that would end with "exec format error". The program decides, not the image's config:
 * cross-compiled and imported images often name the builder's platform.
 */
export class PlatformChecks {
  readonly #host: Platform;
  /** Images and commands that are native. A check mounts the rootfs, which is slow. */
  readonly #passed = new Set<string>();

  constructor(host: Platform) {
    this.#host = host;
  }

  /** Throws SWM_INVALID_ARGUMENT. */
  async check({
    config,
    dir,
    imageId,
    mountTargets,
    platform,
    rootfs,
  }: PlatformCheck): Promise<void> {
    const lookup = commandLookup(config, mountTargets);
    const key = `${imageId} ${lookup?.command}`;
    if (!lookup || this.#passed.has(key)) return;
    const root = openRootfs(readOnlyMounts(rootfs), join(dir, 'platform'));
    // runc reports a command that cannot be read.
    const header = await programHeader(root, lookup).catch(() => undefined);
    root.close();
    if (!header) return;
    if (!isForeignElf(header)) return this.#remember(key);
    if ((await binfmtEntries(join(dir, 'binfmt'))).some((entry) => handles(entry, header))) return;
    throw withReason(this.#refusal(platform), TaskReason.UNSUPPORTED_PLATFORM);
  }

  #remember(key: string): void {
    this.#passed.add(key);
    const [oldest] = this.#passed;
    if (this.#passed.size > PASSED_MAX && oldest) this.#passed.delete(oldest);
  }

  #refusal(platform: Platform | undefined): Error {
    const own = `${this.#host.os}/${this.#host.architecture}`;
    const problem =
      platform?.architecture && !isBuiltFor(platform, this.#host)
        ? `the image is for ${platformText(platform)}`
        : "the image's command is built for another architecture";
    return invalid(
      `${problem}, which this ${own} node cannot execute`,
      `Use an image that is built for ${own}, or install an emulator on the node (qemu-user-static).`,
    );
  }
}

/** The start of the command's file or, for a script, of its interpreter's. Undefined if the image does not have it. */
async function programHeader(root: RootedFs, lookup: CommandLookup): Promise<Buffer | undefined> {
  let { command } = lookup;
  for (let depth = 0; depth <= INTERPRETERS_MAX; depth++) {
    const found = findCommand(root, { ...lookup, command });
    if (!found || !('path' in found)) return undefined;
    const header = await readHeader(root, found.path);
    const interpreter = /^#![ \t]*(\/[^\s\0]+)/.exec(header.toString())?.[1];
    if (!interpreter) return header;
    command = interpreter;
  }
  return undefined;
}

async function readHeader(root: RootedFs, path: string): Promise<Buffer> {
  const held = root.follow(path);
  const file = await held.read().finally(() => held.close());
  const read = file.read(Buffer.alloc(HEADER_BYTES), 0, HEADER_BYTES, 0);
  const { buffer, bytesRead } = await read.finally(() => file.close());
  return buffer.subarray(0, bytesRead);
}
