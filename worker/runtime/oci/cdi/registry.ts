import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { errorMessage, SwarmError } from '../../../../common/base/errors.ts';
import { append } from '../../../../common/base/group-by.ts';
import { truncatedList } from '../../../../common/base/text.ts';
import { decodeText } from '../../../../common/formats/text-file.ts';
import { CONFIG_FILE_LIMITS } from '../../../../common/limits/config-file.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import type { HostConfig } from '../../config-types.ts';
import { requestedNames } from './requests.ts';
import { type CdiDevice, type CdiEdits, parseCdiSpec } from './spec.ts';

/** In rising priority. */
export const CDI_SPEC_DIRS: readonly string[] = ['/etc/cdi', '/var/run/cdi'];

/** Of the devices and the broken files that an error lists. */
const LISTED_MAX = 16;

interface SpecFile {
  /** Changes when the file does. */
  readonly stamp: string;
  readonly devices: readonly CdiDevice[];
}

interface Catalog {
  /** By name; several are a conflict within one directory. */
  readonly devices: Map<string, { device: CdiDevice; path: string }[]>;
  readonly problems: string[];
}

/** The node's CDI devices. Each lookup reads the directories, since drivers rewrite their specs. */
export class CdiRegistry {
  readonly #dirs: readonly string[];
  #files = new Map<string, SpecFile>();

  constructor(dirs = CDI_SPEC_DIRS) {
    this.#dirs = dirs;
  }

  /** The edits for a container's device requests, each once. Throws SWM_INVALID_ARGUMENT. */
  async editsFor({ DeviceRequests }: HostConfig): Promise<CdiEdits[]> {
    if (!DeviceRequests?.length) return [];
    const { devices, problems } = await this.#scan();
    const known = [...devices.keys()];
    const refuse = (reason: string) => {
      const found = `the specs in ${this.#dirs.join(', ')} define ${listed(known) || 'no devices'}`;
      const skipped = problems.length > 0 ? `; skipped ${listed(problems)}` : '';
      return new SwarmError('SWM_INVALID_ARGUMENT', `${reason}: ${found}${skipped}`, {
        hint: 'Install the CDI spec of the device\'s vendor, for example with "nvidia-ctk cdi generate --output=/etc/cdi/nvidia.yaml".',
      });
    };
    const names = DeviceRequests.flatMap((request) => {
      const selected = requestedNames(request, known);
      if ('problem' in selected) throw refuse(selected.problem);
      return selected.names;
    });
    const edits = names.flatMap((name) => {
      const [first, second] = devices.get(name) ?? [];
      if (!first) throw refuse(`CDI device ${name} is not on this node`);
      if (second) throw unusable(name, `both ${first.path} and ${second.path} define it`);
      const [edit] = first.device.edits.flatMap(({ unsupported }) => unsupported);
      if (edit) throw unusable(name, `${edit} in ${first.path} is not supported`);
      return first.device.edits;
    });
    return [...new Set(edits)];
  }

  /** A broken file costs only its own devices. */
  async #scan(): Promise<Catalog> {
    const catalog: Catalog = { devices: new Map(), problems: [] };
    const files = new Map<string, SpecFile>();
    const skip = (path: string) => (error: NodeJS.ErrnoException) => {
      const [reason] = errorMessage(error).split('\n');
      if (error.code !== 'ENOENT') catalog.problems.push(`${path} (${reason})`);
      return undefined;
    };
    for (const dir of this.#dirs) {
      const inDir: Catalog['devices'] = new Map();
      for (const path of (await specPaths(dir).catch(skip(dir))) ?? []) {
        const file = await this.#read(path).catch(skip(path));
        if (!file) continue;
        files.set(path, file);
        for (const device of file.devices) {
          append(inDir, device.name, { device, path });
        }
      }
      for (const [name, definitions] of inDir) catalog.devices.set(name, definitions);
    }
    this.#files = files;
    return catalog;
  }

  async #read(path: string): Promise<SpecFile> {
    const stats = await stat(path);
    if (!stats.isFile()) throw new Error('not a regular file');
    checkLimit(CONFIG_FILE_LIMITS.cdiSpec, 'file size', stats.size);
    const stamp = `${stats.ino} ${stats.size} ${stats.ctimeMs}`;
    const cached = this.#files.get(path);
    if (cached?.stamp === stamp) return cached;
    const source = decodeText(await readFile(path));
    return { stamp, devices: parseCdiSpec(source, path.endsWith('.json') ? 'json' : 'yaml') };
  }
}

async function specPaths(dir: string): Promise<string[]> {
  const names = (await readdir(dir)).filter((name) => /\.(json|yaml)$/.test(name));
  checkLimit(CONFIG_FILE_LIMITS.cdiSpecs, 'count', names.length);
  return names.sort().map((name) => join(dir, name));
}

function listed(items: readonly string[]): string {
  return truncatedList(items, LISTED_MAX);
}

function unusable(name: string, reason: string): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', `CDI device ${name} cannot be used: ${reason}`);
}
