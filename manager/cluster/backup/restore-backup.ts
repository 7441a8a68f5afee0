import { cp, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../common/async/clock.ts';
import { invalid, SwarmError } from '../../../common/base/errors.ts';
import type { Random } from '../../../common/base/random.ts';
import { FEATURE_LEVEL, VERSION } from '../../../common/base/version.ts';
import { requireManagerLevel } from '../../../common/cluster/feature-level.ts';
import type { Cluster } from '../../../proto/gen/swarm/objects.ts';
import { NodeRole } from '../../../proto/gen/swarm/types.ts';
import {
  createCertificateRequest,
  decryptKey,
  encryptKey,
  httpsPost,
  KeyFile,
  type NodeFiles,
  NodeSigner,
  writeNodeFiles,
} from '../../access/ca/index.ts';
import { validityOf } from '../../access/ca/pki/clock-skew.ts';
import { restoreLog, unframe, Vault } from '../../consensus/index.ts';
import { readSnapshot, type StoreState, writeSnapshot } from '../../store/encoding/snapshot.ts';
import { kinds } from '../../store/kinds.ts';
import type { Tables } from '../../store/table.ts';
import { keyPath, logDir } from '../startup/raft-state.ts';
import { type BackupManifest, isChunk, KEYS, ROOT_CA, TLS_KEY } from './archive.ts';
import { markVolumesUnreported } from './recovered-state.ts';
import { unpackBackup } from './unpack-backup.ts';

export interface RestoreComponents {
  readonly clock: Clock;
  readonly random: Random;
}

export interface RestoreInit {
  readonly archive: AsyncIterable<Uint8Array>;
  /** An empty directory to work in. */
  readonly scratchDir: string;
  /** Where the state of the membership is to be made; nothing is there yet. */
  readonly stateDir: string;
  /** host:port that the manager is reached at from now on. */
  readonly advertiseAddr: string;
  /** Needed when the managers were locked. */
  readonly unlockKey?: Uint8Array | undefined;
  /** Rewrites the state into that of a new cluster, before anything is written. */
  readonly fork?: ((backup: OpenedBackup) => Promise<Successor>) | undefined;
}

export interface OpenedBackup {
  readonly manifest: BackupManifest;
  readonly keys: KeyFile;
  readonly state: StoreState;
  readonly cluster: Cluster;
  readonly files: NodeFiles;
}

/** The identity of the restored manager. */
export interface Successor {
  readonly nodeId: string;
  readonly files: NodeFiles;
}

export interface RestoredManager {
  readonly manifest: BackupManifest;
  /** UDP port of VXLAN in this cluster. */
  readonly dataPathPort: number;
}

/**
 * Makes the state of a manager out of a backup: the same node, the only manager of its cluster, at a
 * new address. Reads the whole backup before it says that it is good. Throws SWM_INVALID_ARGUMENT for
 * one that is damaged, SWM_LOCKED and SWM_UNAUTHENTICATED about its key.
 */
export async function restoreBackup(
  components: RestoreComponents,
  init: RestoreInit,
): Promise<RestoredManager> {
  const { scratchDir, stateDir, fork } = init;
  const backup = await openBackup(components, init);
  const { manifest, keys, state, cluster } = backup;
  const { nodeId, files } = await (fork ? fork(backup) : sameManager(components, backup));
  await cp(join(scratchDir, KEYS), keyPath(stateDir));
  const locked = { ...files, keyPem: encryptKey(files.keyPem, keys.passphrase) };
  await writeNodeFiles(stateDir, manifest.locked ? locked : files);
  const { index, term, membership } = manifest;
  await restoreLog(
    { ...components, keys },
    {
      dir: logDir(stateDir),
      nodeId,
      addr: init.advertiseAddr,
      index,
      term,
      membership,
      pieces: writeSnapshot(state, components),
    },
  );
  return { manifest, dataPathPort: cluster.vxlanUdpPort };
}

/** Verifies and decodes a backup. Throws as `restoreBackup` does. */
export async function openBackup(
  components: RestoreComponents,
  { archive, scratchDir, unlockKey }: Pick<RestoreInit, 'archive' | 'scratchDir' | 'unlockKey'>,
): Promise<OpenedBackup> {
  const manifest = await unpackBackup(archive, scratchDir);
  const path = join(scratchDir, KEYS);
  const keys = await KeyFile.read(components, { path, unlockKey });
  if (!keys) throw new SwarmError('SWM_INTERNAL', `${path} is missing`);
  const vault = new Vault({ random: components.random, keys });
  const state = await readSnapshot(unframe(chunks(vault, scratchDir, manifest)), components);
  const cluster = checkObjects(state.tables, manifest);
  // Before the snapshot is written again, which would drop the fields of a later release.
  requireManagerLevel(`this node (${VERSION})`, FEATURE_LEVEL, cluster.requiredFeatureLevel);
  return { manifest, keys, state, cluster, files: await readNodeFiles(scratchDir, keys) };
}

async function* chunks(
  vault: Vault,
  dir: string,
  { files }: BackupManifest,
): AsyncGenerator<Buffer> {
  for (const { name } of files) {
    if (isChunk(name)) yield vault.open(name, await readFile(join(dir, name)));
  }
}

function checkObjects(tables: Tables, manifest: BackupManifest): Cluster {
  for (const kind of kinds) {
    const found = [...tables[kind].values()].length;
    const wanted = manifest.objects[kind] ?? 0;
    if (found === wanted) continue;
    const message = `the backup should contain ${wanted} objects of kind ${kind}, but contains ${found}`;
    throw invalid(message);
  }
  const cluster = tables.cluster.get(manifest.clusterId);
  if (cluster) return cluster;
  throw invalid(`cluster ${manifest.clusterId} is not in the backup`);
}

async function readNodeFiles(dir: string, keys: KeyFile): Promise<NodeFiles> {
  const rootCaPem = await readFile(join(dir, ROOT_CA), 'utf8');
  const stored = await readFile(join(dir, TLS_KEY), 'utf8');
  const start = stored.indexOf('-----BEGIN CERTIFICATE-----');
  const keyPem = decryptKey(stored.slice(0, start), keys.passphrase);
  return { rootCaPem, certificatePem: stored.slice(start), keyPem };
}

/** Keeps the backup's identity, and its certificate unless that has expired. */
async function sameManager(
  components: RestoreComponents,
  backup: OpenedBackup,
): Promise<Successor> {
  const { manifest, files, state } = backup;
  markVolumesUnreported(state.tables);
  const isValid = validityOf(files.certificatePem).notAfter > components.clock.now();
  return {
    nodeId: manifest.nodeId,
    files: isValid ? files : await issueCertificate(components, backup, manifest),
  };
}

/** A manager's key and certificate, from the CA in the backup. */
export async function issueCertificate(
  { clock }: RestoreComponents,
  { cluster, files }: OpenedBackup,
  { nodeId, clusterId }: Pick<BackupManifest, 'nodeId' | 'clusterId'>,
): Promise<NodeFiles> {
  const { csrPem, privateKeyPem: keyPem } = await createCertificateRequest();
  // No other manager is there to vouch for this node at an external CA.
  const signer = new NodeSigner({ clock, external: { post: httpsPost, tls: () => files } });
  const identity = { nodeId, role: NodeRole.MANAGER, clusterId };
  return { ...files, keyPem, certificatePem: await signer.sign(cluster, csrPem, identity) };
}
