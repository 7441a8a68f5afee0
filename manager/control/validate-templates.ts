import { expandTemplate, sampleScope } from '../../common/docker/task-template.ts';
import { errorMessage, isSwarmError, SwarmError } from '../../common/errors.ts';
import type { ContainerSpec, Mount } from '../../proto/gen/swarm/specs.ts';
import type { Annotations } from '../../proto/gen/swarm/types.ts';

/**
 * Throws SWM_INVALID_ARGUMENT for a placeholder that no node could fill in. It is tried with a task
 * that has a value for everything.
 */
export function validateTemplates(spec: ContainerSpec, service: Annotations | undefined): void {
  const scope = sampleScope(service ?? { name: '', labels: {} });
  const expand = (what: string, texts: readonly string[]) => {
    try {
      for (const text of texts) expandTemplate(text, scope);
    } catch (error) {
      const hint = isSwarmError(error) ? error.hint : undefined;
      const message = `expanding ${what} failed: ${errorMessage(error)}`;
      throw new SwarmError('SWM_INVALID_ARGUMENT', message, { hint });
    }
  };
  expand('hostname', [spec.hostname]);
  expand('env', spec.env.flatMap(templatesIn));
  expand('mounts', spec.mounts.flatMap(textsOfMount));
}

function templatesIn(entry: string): string[] {
  const equals = entry.indexOf('=');
  return equals < 0 ? [] : [entry.slice(equals + 1)];
}

function textsOfMount({ source, target, volumeOptions }: Mount): string[] {
  const { labels = {}, driverConfig } = volumeOptions ?? {};
  return [source, target, ...Object.values(labels), ...Object.values(driverConfig?.options ?? {})];
}
