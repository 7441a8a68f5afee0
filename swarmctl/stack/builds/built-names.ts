import type { LoadedProject } from '../../compose/project.ts';
import { imageName } from '../../service/pin-image.ts';

/** The `imageName`s of the images that a project builds, which its other services may name too. */
export function builtImageNames({ project, disabledServices }: LoadedProject): Set<string> {
  return new Set(
    Object.entries({ ...project.services, ...disabledServices })
      .filter(([, { build }]) => build)
      .map(([key, { image }]) => imageName(image || `${project.name}-${key}`.toLowerCase())),
  );
}
