import type { Clock } from '../../../../common/async/clock.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import type { NamedImage } from '../../../runtime/image/store/store.ts';
import type { Runtime } from '../../../runtime/runtime.ts';
import type { DiskReserve } from '../../disk/reserve.ts';
import type { EventBus } from '../../events.ts';
import { imagesOf } from '../../record/record.ts';
import type { ContainerTable } from '../../state/table.ts';
import type { ImagesApi } from '../types.ts';
import type { ImageUsage } from '../usage.ts';

export interface RemovalComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly runtime: Runtime;
  /** Existing containers keep their images from being removed. */
  readonly table: ContainerTable;
  readonly events: EventBus;
  readonly reserve: DiskReserve;
  readonly imageUsage: ImageUsage;
  /** Removes the selected images, unless they are in use, leased or needed. */
  readonly prune: (selects: (image: NamedImage) => boolean) => ReturnType<ImagesApi['prune']>;
}

export function imagesInUse(table: ContainerTable): Set<string> {
  return new Set(table.all().flatMap(({ record }) => imagesOf(record)));
}

/** Asks `isGarbage` again, because the image may have been tagged or used since it was chosen. */
export async function removeImage(
  { events, logger, prune, reserve }: RemovalComponents,
  id: string,
  isGarbage: (image: NamedImage) => boolean,
): Promise<boolean> {
  await reserve.freeSpace();
  let name = id;
  const { deleted, reclaimed } = await prune((image) => {
    if (image.id !== id) return false;
    name = image.pulled?.from ?? image.names[0]?.name ?? id;
    return isGarbage(image);
  });
  if (deleted.length === 0) return false;
  logger.info({ image: name, bytes: reclaimed }, 'image garbage collection removed an image');
  events.emit('image', 'gc', id, { name, reclaimed: `${reclaimed}` });
  return true;
}
