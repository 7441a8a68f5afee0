import { lstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { capabilitiesIn } from '../../../worker/runtime/oci/capabilities.ts';
import type { Fact } from './compare.ts';

const SETS = { Inh: 'inheritable', Prm: 'permitted', Eff: 'effective', Bnd: 'bounding' };
const DEVICE_KINDS = 0o170000;
const MODE = 0o7777;

/** What the kernel tells of a container's first process; `daemonPid` is one with the host's own view. */
export function processFacts(pid: number, daemonPid: number): Fact[] {
  const read = (name: string) => readFileSync(`/proc/${pid}/${name}`, 'utf8');
  const status = statusOf(read('status'));
  return [
    ...Object.entries({ ...SETS, Amb: 'ambient' }).map(([key, item]) => ({
      topic: 'capabilities',
      item,
      freedom: capabilitiesIn(BigInt(`0x${status.get(`Cap${key}`)}`)),
    })),
    ...identity(status, read('uid_map'), labelOf(pid)),
    ...namespaces(pid, daemonPid),
    ...limits(read('limits')),
    // The lower it is, the more others die in its place.
    { topic: 'limits', item: 'being spared', freedom: -Number(read('oom_score_adj')) },
    ...mounts(read('mountinfo')),
    ...deviceNodes(`/proc/${pid}/root/dev`),
    {
      topic: 'environment',
      item: 'names',
      freedom: read('environ')
        .split('\0')
        .flatMap((entry) => entry.split('=')[0] || []),
    },
  ];
}

/** Of AppArmor or SELinux; the kernel refuses the question where there is neither. */
function labelOf(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/attr/current`, 'utf8');
  } catch {
    return '';
  }
}

function statusOf(text: string): ReadonlyMap<string, string> {
  const pairs = text.split('\n').map((line) => line.split(/:\s*/, 2) as [string, string?]);
  return new Map(pairs.map(([key, value = '']) => [key, value]));
}

function identity(status: ReadonlyMap<string, string>, uidMap: string, label: string): Fact[] {
  const fact = (item: string, freedom: Fact['freedom']) => ({
    topic: 'the process',
    item,
    freedom,
  });
  const confined = !/^(unconfined|kernel)?\W*$/.test(label);
  return [
    fact('user', [(status.get('Uid') ?? '').split('\t')[0] as string]),
    fact('groups', (status.get('Groups') ?? '').split(' ').filter(Boolean)),
    fact('root of the container is', / 0 +4294967295/.test(uidMap) ? ['root of the host'] : []),
    fact('gains privileges by execve', status.get('NoNewPrivs') === '0' ? ['yes'] : []),
    fact('seccomp', status.get('Seccomp') === '2' ? [] : ['no filter']),
    fact('AppArmor or SELinux', confined ? [] : ['no profile']),
  ];
}

function namespaces(pid: number, daemonPid: number): Fact[] {
  const own = (process: number, name: string) => readlinkSync(`/proc/${process}/ns/${name}`);
  return readdirSync(`/proc/${pid}/ns`)
    .filter((name) => !name.endsWith('_for_children'))
    .map((item) => ({
      topic: 'namespaces',
      item,
      freedom: own(pid, item) === own(daemonPid, item) ? ['the host’s'] : [],
    }));
}

function limits(text: string): Fact[] {
  return text.split('\n').flatMap((line) => {
    const [, item, , hard] = /^Max (.+?) {2,}(\S+) +(\S+)/.exec(line) ?? [];
    if (!item) return [];
    const freedom = hard === 'unlimited' ? Infinity : Number(hard);
    return [{ topic: 'limits', item, freedom }];
  });
}

/** Mounts that hide or protect something of /proc and /sys are facts about the path, not mounts. */
function mounts(text: string): Fact[] {
  return text
    .trimEnd()
    .split('\n')
    .map((line) => {
      const [own = '', file = ''] = line.split(' - ');
      const [, , , root = '', item = '', options = ''] = own.split(' ');
      const [type = ''] = file.split(' ');
      const flags = options.split(',');
      const write = flags.includes('ro') ? [] : ['write'];
      if (/^\/(proc|sys)\/(?!fs\/cgroup)/.test(item)) {
        const hidden = type === 'tmpfs' || root === '/null';
        return { topic: 'paths of the kernel', item, freedom: hidden ? [] : ['read', ...write] };
      }
      const missing = ['nosuid', 'nodev', 'noexec'].filter((flag) => !flags.includes(flag));
      const freedom = ['there', ...write, ...missing.map((flag) => flag.slice(2))];
      return { topic: 'mounts', item, freedom };
    });
}

function deviceNodes(dir: string, shown = '/dev'): Fact[] {
  return readdirSync(dir).flatMap((name) => {
    const stats = lstatSync(join(dir, name));
    const item = join(shown, name);
    if (stats.isDirectory()) return deviceNodes(join(dir, name), item);
    if (!stats.isCharacterDevice() && !stats.isBlockDevice()) return [];
    const kind = (stats.mode & DEVICE_KINDS).toString(8);
    const mode = (stats.mode & MODE).toString(8);
    return [{ topic: 'devices', item, freedom: [`${kind}:${stats.rdev} with mode ${mode}`] }];
  });
}
