import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Level } from 'level';
import type { KillPoints } from './kill-points.ts';

type Method = (this: { readonly location: string }, ...args: unknown[]) => Promise<unknown>;

/** The methods that call LevelDB itself. */
const KINDS = {
  _open: 'open',
  _close: 'close',
  _put: 'put',
  _batch: 'batch',
  compactRange: 'compact',
};

/** Makes each LevelDB operation in this process a kill point. All product code runs on top of it. */
export function watchLevel(points: KillPoints, onSynced: (path: string) => void): void {
  const prototype = Level.prototype as unknown as Record<string, Method>;
  for (const [name, kind] of Object.entries(KINDS)) {
    const method = prototype[name] as Method;
    prototype[name] = function (...args) {
      const { sync } = (args.at(-1) ?? {}) as { sync?: boolean };
      return points.around(sync ? `${kind} sync` : kind, async () => {
        await method.apply(this, args);
        if (sync) onSynced(newestLog(this.location));
      });
    };
  }
}

/** A synced write syncs only this file. */
function newestLog(dir: string): string {
  const logs = readdirSync(dir).filter((name) => name.endsWith('.log'));
  return join(dir, logs.sort().at(-1) as string);
}
