/** GET /system/df before API 1.52. A type that was not asked for is absent. */
interface UsageLists {
  readonly LayersSize?: number;
  readonly Images?: readonly { Containers: number; Size: number; SharedSize: number }[];
  readonly Containers?: readonly { State: string; SizeRw: number }[];
  readonly Volumes?: readonly { UsageData: { RefCount: number; Size: number } }[];
  readonly BuildCache?: readonly { InUse: boolean; Size: number }[];
}

const ACTIVE_STATES = ['running', 'paused', 'restarting'];

/** GET /system/df from API 1.52 on: totals for each type, and the objects only if `isVerbose`. */
export function usageByType(lists: UsageLists, isVerbose: boolean): Record<string, unknown> {
  const { BuildCache, Containers, Images, LayersSize, Volumes } = lists;
  const usage = <T>(
    items: readonly T[],
    isActive: (item: T) => boolean,
    size: (item: T) => number,
  ) => {
    const sum = (some: readonly T[]) => some.reduce((all, one) => all + Math.max(size(one), 0), 0);
    const unused = items.filter((item) => !isActive(item));
    return {
      ActiveCount: items.length - unused.length,
      TotalCount: items.length,
      Reclaimable: sum(unused),
      TotalSize: sum(items),
      ...(isVerbose ? { Items: items } : {}),
    };
  };
  return {
    ImageUsage: Images && {
      ...usage(
        Images,
        (image) => image.Containers > 0,
        (image) => image.Size - Math.max(image.SharedSize, 0),
      ),
      TotalSize: LayersSize,
    },
    ContainerUsage:
      Containers &&
      usage(
        Containers,
        ({ State }) => ACTIVE_STATES.includes(State),
        ({ SizeRw }) => SizeRw,
      ),
    VolumeUsage:
      Volumes &&
      usage(
        Volumes,
        ({ UsageData }) => UsageData.RefCount > 0,
        ({ UsageData }) => UsageData.Size,
      ),
    BuildCacheUsage:
      BuildCache &&
      usage(
        BuildCache,
        ({ InUse }) => InUse,
        ({ Size }) => Size,
      ),
  };
}
