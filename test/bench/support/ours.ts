import { image, LAB_NAME, Lab } from './lab.ts';
import { swarmIn } from './lab-swarm.ts';
import { type Build, OURS, swarmctlOf } from './programs.ts';
import type { SwarmUnderTest } from './swarm.ts';

/** A swarm of a build's daemons, in a lab of `cluster.sh`. */
export async function upOurs(
  build: Build,
  managers: number,
  workers: number,
  daemon?: string,
): Promise<SwarmUnderTest> {
  const lab = await Lab.up({
    managers,
    workers,
    name: build === OURS ? LAB_NAME : `${LAB_NAME}-${build.name}`,
    ...(daemon && { daemon }),
    ...(build.package && { package: build.package }),
    ...(build.checkout && { checkout: build.checkout }),
  });
  const cli = swarmctlOf(build);
  return swarmIn(lab, { name: build.name, isDocker: false, cli, image: image('busybox') });
}
