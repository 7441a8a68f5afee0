import { failedPrecondition, invalid } from '../../../../common/base/errors.ts';
import { bindMount, tmpfsMount } from '../../../runtime/oci/mounts.ts';
import { type HostFeatures, INIT_PATH, type SpecInput } from '../../../runtime/oci/spec.ts';
import type { OciMount } from '../../../runtime/oci/types.ts';
import { type AccountFiles, resolveUser } from '../../../runtime/oci/user.ts';
import { RESTRICTIONS } from '../../../runtime/system/libc.ts';
import { exists } from '../../../runtime/system/optional-files.ts';
import { etcFiles } from '../../network/etc-files.ts';
import type { ContainerRecord } from '../../record/record.ts';
import type { CheckedMountPoint } from '../../volume/held-sources.ts';
import { blockLimits } from './block-limits.ts';
import { devicesOf } from './devices.ts';

/** Statically linked, because an image may lack compatible libraries. */
const INIT_PROGRAMS = [
  '/usr/libexec/docker/docker-init',
  '/usr/bin/docker-init',
  '/usr/local/bin/docker-init',
  '/usr/bin/tini-static',
  '/sbin/tini-static',
];

type CheckedRecord = Omit<ContainerRecord, 'mounts'> & { mounts: readonly CheckedMountPoint[] };

/** Gathers from the host everything that a container's OCI spec needs. */
export async function specInput(
  record: CheckedRecord,
  world: {
    readonly accounts: AccountFiles;
    readonly hostname: string;
    readonly netnsPath: string;
    readonly pidnsPath: string;
    readonly ipcnsPath: string;
    readonly shmSource: string;
    /** Holds the files mounted at /etc/hosts, /etc/hostname and /etc/resolv.conf. */
    readonly filesDir: string;
    readonly cgroupsPath: string;
    readonly features: HostFeatures;
  },
): Promise<SpecInput> {
  const { config, hostConfig } = record;
  const { accounts, filesDir, ...rest } = world;
  const [blockIo, devices, mounts] = await Promise.all([
    blockLimits(hostConfig),
    devicesOf(hostConfig),
    mountsOf(record, filesDir),
  ]);
  return {
    config,
    hostConfig,
    user: resolveUser(config.User ?? '', hostConfig.GroupAdd ?? [], accounts),
    mounts,
    devices,
    blockIo,
    ...rest,
  };
}

async function mountsOf(record: CheckedRecord, filesDir: string): Promise<OciMount[]> {
  const etc = etcFiles(filesDir).map(({ source, destination }) =>
    bindMount(source, destination, { readOnly: record.hostConfig.ReadonlyRootfs ?? false }),
  );
  const user = record.mounts.map(mountOf);
  const injected = record.injected.map(({ source, target }) =>
    bindMount(source, target, { readOnly: true }),
  );
  for (const { source } of record.injected) await mustExist(source, 'secret or config');
  const init = record.hostConfig.Init
    ? [bindMount(await findInit(), INIT_PATH, { readOnly: true })]
    : [];
  // Later mounts win, so a user's /etc/hosts replaces the engine's.
  return [...init, ...etc, ...user, ...injected];
}

function mountOf(point: CheckedMountPoint): OciMount {
  if (point.type === 'tmpfs') return tmpfsMount(point.destination, point.tmpfsOptions);
  const inherited = Object.entries(RESTRICTIONS).filter(([, flag]) => point.sourceFlags & flag);
  return bindMount(point.source, point.destination, {
    readOnly: !point.readWrite,
    propagation: point.propagation,
    recursive: !point.nonRecursive,
    restrictions: inherited.map(([word]) => word),
  });
}

async function mustExist(path: string, what: string): Promise<void> {
  if (await exists(path)) return;
  throw invalid(`error while creating mount source path: ${what} ${path} does not exist`);
}

export async function findInit(): Promise<string> {
  for (const path of INIT_PROGRAMS) if (await exists(path)) return path;
  throw failedPrecondition(
    'the container requires an init process, but neither docker-init nor tini-static is installed on this node',
    'Install it: apt-get install tini. Or run the container without --init.',
  );
}
