import type { Clock } from '../../common/async/clock.ts';
import { IdleWatch } from './idle-watch.ts';
import { processMemory } from './process-memory.ts';
import { reclaimWhenIdle } from './reclaim.ts';
import { pauseOptimizer } from './v8-tuning.ts';

/** Lowers the CPU time and memory of this process whenever it is idle. */
export function economizeWhenIdle(clock: Clock): void {
  const watch = new IdleWatch({ clock, cpuMs, onChange: pauseOptimizer });
  watch.start();
  void reclaimWhenIdle({ clock, isIdle: () => watch.isIdle, memory: processMemory });
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
