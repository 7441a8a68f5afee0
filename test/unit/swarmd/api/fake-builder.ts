import { systemClock } from '../../../../common/async/clock.ts';
import { BuildKit, type BuildKitComponents } from '../../../../worker/engine/buildkit/buildkit.ts';
import {
  type BuilderApi,
  type BuildOptions,
  FailedStep,
  type Progress,
} from '../../../../worker/index.ts';

/** Builds nothing, and says what it was asked for. A build for the target `broken` fails. */
export class FakeBuilder implements BuilderApi {
  readonly asked: BuildOptions[] = [];
  cacheBytes = 7;
  cacheUsedAt = 0;

  async build(
    context: AsyncIterable<Buffer>,
    options: BuildOptions,
    { progress }: { progress: Progress },
  ) {
    let size = 0;
    for await (const chunk of context) size += chunk.length;
    this.asked.push(options);
    progress({ stream: `STEP 1: ${size} bytes\n` });
    if (options.target === 'broken') throw new FailedStep('exit status 9', 9);
    return { id: `sha256:${'4'.repeat(64)}`, names: options.tags };
  }

  async receiveContext() {
    return [];
  }

  async prune() {
    const bytes = this.cacheBytes;
    this.cacheBytes = 0;
    return bytes;
  }

  async cache() {
    return { bytes: this.cacheBytes, createdAt: 0, usedAt: this.cacheUsedAt };
  }
}

/** The real one, on a node without buildkitd. */
export function missingBuildKit(): BuildKit {
  const init = { dir: '/nonexistent', runDir: '/nonexistent', program: '/nonexistent/buildkitd' };
  return new BuildKit({ clock: systemClock } as BuildKitComponents, init);
}
