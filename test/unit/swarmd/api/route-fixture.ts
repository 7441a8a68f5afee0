import assert from 'node:assert/strict';
import { FEATURE_LEVEL } from '../../../../common/base/version.ts';
import { type RunResult, run } from '../../swarmctl/run.ts';
import { inStack, serviceSpec } from './access/world.ts';
import type { ApiBench } from './bench.ts';

export function upgradeNodes({ control }: ApiBench): Promise<void> {
  return control.store.update((tx) => {
    for (const node of [...tx.all('node')]) {
      const description = node.description && { ...node.description, featureLevel: FEATURE_LEVEL };
      tx.update('node', { ...node, description });
    }
  });
}

/** Creates the service `STACK_routed`, and resolves with its ID. */
export async function addRoutes(bench: ApiBench, stack: string, routes: string): Promise<string> {
  await upgradeNodes(bench);
  const spec = {
    ...serviceSpec(stack, 'routed'),
    Labels: { ...inStack(stack), 'swarm.routes': routes },
  };
  const { status, text, json } = await bench.call('POST', '/services/create', spec);
  assert.equal(status, 201, text);
  return json.ID;
}

export function swarmctlAt(socket: string): (line: string, stdin?: string) => Promise<RunResult> {
  return (line, stdin = '') =>
    run(undefined, ['-H', `unix://${socket}`, ...line.split(' ')], { stdin });
}
