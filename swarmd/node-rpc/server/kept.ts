import type { IncomingMessage, ServerResponse } from 'node:http';
import { invalid } from '../../../common/base/errors.ts';
import type { KeptCopyNode } from '../../../common/data/kept-copies.ts';
import { TRANSFER_LIMITS } from '../../../common/limits/engine.ts';
import type { KeptVolumes } from '../../../worker/index.ts';
import type { SwarmNodeApi } from '../../api/index.ts';
import { freeVolume } from '../../api/routes/data/free-volume.ts';
import { responseText } from '../response.ts';
import { serveJob } from './job.ts';

export type KeptRequest = {
  [Step in keyof KeptCopyNode]: {
    readonly step: Step;
    readonly args: Parameters<KeptCopyNode[Step]>;
  };
}[keyof KeptCopyNode];

export interface ServeKeptComponents {
  readonly node: SwarmNodeApi;
  readonly keptVolumes: () => Promise<KeptVolumes>;
}

/** See `KEPT_PATH`. */
export function serveKept(
  { node, keptVolumes }: ServeKeptComponents,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  return serveJob(response, async ({ signal }) => {
    const { step, args }: KeptRequest = JSON.parse(
      await responseText(request, TRANSFER_LIMITS.record.max),
    );
    const kept = await keptVolumes();
    const flush = () => node.flushVolumes();
    switch (step) {
      case 'measure':
        return kept.measure(...args).finally(flush);
      case 'scan':
        return kept.scan(...args, signal);
      case 'pin':
        return kept.pin(...args);
      case 'unpin':
        return kept.unpin(...args);
      case 'remove':
        if (args[1].kind === 'confirmed') await freeVolume(node, args[0].name, false);
        return kept.remove(...args).finally(flush);
      default:
        throw invalid(`unknown step "${step}"`);
    }
  });
}
