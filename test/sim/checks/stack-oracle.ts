import { preStartOf } from '../../../manager/admission/stack/pre-start.ts';
import { containerOf, nameOf } from '../../../manager/model/specs/specs.ts';
import { findStack } from '../../../manager/model/specs/stack-content.ts';
import { stackOf } from '../../../manager/store/index-keys.ts';
import type { ReadTx, StoreChange } from '../../../manager/store/types.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { Stack_State as State } from '../../../proto/gen/swarm/stacks.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { Violation } from '../world/world.ts';

/**
 * Judges the stack `app`, in which `web` needs `db` and a migration. Each deploy has images with a tag of
 * its own, so the oracle can tell deploys apart without the rollout's records.
 */
export class StackOracle {
  /** All three hold images. */
  readonly #migrations = new Set<string>();
  readonly #ran = new Set<string>();
  readonly #completed = new Set<string>();

  check(tx: ReadTx, changes: readonly StoreChange[]): void {
    for (const change of changes) {
      if (change.type === 'remove' || stackOf(change.kind, change.object) !== 'app') continue;
      if (change.kind === 'task') this.#noteTask(change.object, change.type === 'create');
      if (change.kind !== 'service') continue;
      const before = change.type === 'update' ? containerOf(change.old.spec)?.image : undefined;
      if (before !== containerOf(change.object.spec)?.image) this.#assertOrder(tx, change.object);
    }
  }

  #noteTask({ spec, status }: Task, isNew: boolean): void {
    const image = spec?.runtime?.$case === 'container' ? spec.runtime.container.image : '';
    if (status?.state === TaskState.RUNNING) this.#ran.add(image);
    if (status?.state === TaskState.COMPLETE) this.#completed.add(image);
    if (!isNew || !image.startsWith('migrate:')) return;
    if (this.#migrations.has(image)) throw new Violation(`${image} runs twice`);
    this.#migrations.add(image);
  }

  #assertOrder(tx: ReadTx, service: Service): void {
    const image = containerOf(service.spec)?.image ?? '';
    const tag = image.split(':')[1];
    if (findStack(tx, 'app')?.state === State.ROLLING_BACK) {
      if (preStartOf(service)) throw new Violation(`a rollback starts ${image}`);
    } else if (nameOf(service.spec) !== 'app_db' && !this.#ran.has(`db:${tag}`)) {
      throw new Violation(`${image} was written before db:${tag} ran`);
    } else if (nameOf(service.spec) === 'app_web' && !this.#completed.has(`migrate:${tag}`)) {
      throw new Violation(`${image} was written before its migration completed`);
    }
  }
}
