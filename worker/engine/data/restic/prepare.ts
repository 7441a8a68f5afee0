import { clusterAccess, nodeAccess, type RepositoryAccess } from './access.ts';
import { type Failure, isFailure } from './failure.ts';
import { Repository } from './repository.ts';
import type { ResticRunner } from './runner.ts';

export interface PreparedTarget {
  readonly repositoryId: string;
  readonly wasInitialized: boolean;
}

/** Creates what a target lacks of its two repositories and the nodes' key, and tests writing. */
export async function prepareTarget(
  runner: ResticRunner,
  target: RepositoryAccess,
  signal: AbortSignal,
): Promise<PreparedTarget> {
  const idUnless = (failure: Failure, repository: Repository) =>
    repository.id(signal).catch((error: unknown) => {
      if (!isFailure(error, failure)) throw error;
    });
  const volumes = new Repository(runner, target);
  const cluster = new Repository(runner, clusterAccess(target));
  // Both are opened first, so that a wrong password creates nothing.
  const volumesId = await idUnless('missing', volumes);
  const clusterId = await idUnless('missing', cluster);
  await (volumesId ? testWriting : initialize)(volumes, signal);
  await (clusterId ? testWriting : initialize)(cluster, signal);

  const derived = await nodeAccess(target);
  const asNode = new Repository(runner, derived);
  if (!volumesId || !(await idUnless('password', asNode))) {
    const args = ['key', 'add', '--user=nodes', '--host=swarm'];
    await volumes.run({ args, files: { '--new-password-file': derived.password }, signal });
  }
  return { repositoryId: volumesId || (await asNode.id(signal)), wasInitialized: !volumesId };
}

/** Not cancellable: restic cannot resume between writing the key and the config. */
async function initialize(repository: Repository, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  await repository.run({ args: ['init'], isTransfer: true, signal: new AbortController().signal });
}

/** Taking a lock writes a file. A lost cluster's lock must not block its recovery. */
async function testWriting(repository: Repository, signal: AbortSignal): Promise<void> {
  await repository.run({ args: ['cat', 'config'], signal }).catch((error: unknown) => {
    if (!isFailure(error, 'locked')) throw error;
  });
}
