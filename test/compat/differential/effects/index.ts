import type { Case } from '../request.ts';
import { containerProbes } from './containers.ts';
import { imageProbes } from './images.ts';
import { lifecycleProbes } from './lifecycle.ts';
import { networkProbes } from './networks.ts';
import { serviceProbes } from './services.ts';

/**
 * Cases that compare what a request did. test/compat/api-fields counts every field that a probe sends as
 * shown to have its effect, so a probe sends only fields whose effect it observes.
 */
export const probes: readonly Case[] = [
  ...containerProbes,
  ...lifecycleProbes,
  ...networkProbes,
  ...imageProbes,
  ...serviceProbes,
];
