import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { unloadDefaultProfile } from '../../runtime/apparmor.ts';
import { unmountBelow } from '../../runtime/rootfs.ts';
import { Runtime, type RuntimeComponents, type RuntimeInit } from '../../runtime/runtime.ts';
import { killCgroup } from '../../runtime/system/cgroup.ts';

const SIGTERM = 15;
/** The default grace period of `docker stop`. */
const GRACE_MS = 10_000;

/**
 * Stops all containers and the private containerd, and removes their mounts and AppArmor profile.
 * The next daemon finds its containers as after a reboot. No daemon may be running.
 */
export async function endContainers(
  components: RuntimeComponents,
  init: RuntimeInit & { cgroupParent: string },
): Promise<void> {
  const runtime = new Runtime(components, init);
  await runtime.start();
  const defined = await runtime.tasks.defined({});
  const groupOf = new Map(defined.map(({ id, spec }) => [id, spec.linux.cgroupsPath]));
  const tasks = await runtime.tasks.list();
  await Promise.all(
    tasks.map(async ({ containerId }) => {
      const ended = runtime.tasks.wait(containerId, '', AbortSignal.timeout(GRACE_MS));
      await runtime.tasks.kill(containerId, SIGTERM);
      await ended.catch(() => {}); // It is to be killed then.
      await runtime.tasks.clear(containerId, groupOf.get(containerId) ?? '');
    }),
  );
  await runtime.terminate();
  await killCgroup(components.clock, init.cgroupParent);
  await unloadDefaultProfile();
  const { stateDir, runDir } = init;
  const places = ['containers', 'volumes', 'build'].map((name) => join(stateDir, name));
  for (const place of [...places, runDir].filter(existsSync)) unmountBelow(place);
}
