export type { Members } from '../runtime/image/exchange/members.ts';
export { trackersOf as nodeOrder } from '../runtime/image/exchange/proof.ts';
export {
  LOOPBACK_NETWORKS,
  type Mirror,
  type RegistryHostInit,
  registryDomain,
} from '../runtime/image/registry/host.ts';
export { manifestOf, parseManifest, readDocument } from '../runtime/image/store/documents.ts';
export { isBuiltFor, platformText } from '../runtime/image/store/platform.ts';
export { familiarNames, idIn } from '../runtime/image/store/reference.ts';
export { CDI_SPEC_DIRS } from '../runtime/oci/cdi/registry.ts';
export { OciRuntimes } from '../runtime/oci/runtimes.ts';
export type { EngineInit } from './assemble.ts';
export { FailedStep } from './build/failed-step.ts';
export { endContainers } from './container/end-containers.ts';
export type { KeptVolumes } from './data/kept/kept-volumes.ts';
export { nodeAccess, type RepositoryAccess } from './data/restic/access.ts';
export type { BackupJobs } from './data/restic/jobs.ts';
export type { Repository } from './data/restic/repository.ts';
export type { Restic } from './data/restic/restic.ts';
export type { SnapshotOffer } from './data/standby/source.ts';
export type { VolumeStandbys } from './data/standby/standbys.ts';
export type { SyncRef } from './data/standby/target.ts';
export type { ProbeAnswer } from './data/transfer/frames.ts';
export type { VolumeOffer, VolumeTransfers } from './data/transfer/transfers.ts';
export { Engine } from './engine.ts';
export type { ImageGcPolicy } from './image/gc/policy.ts';
export { linkNames } from './record/links.ts';
export type * from './types.ts';
