import { silentLogger } from '../../common/log/logger.ts';
import type { Controller, ControllerComponents } from '../../manager/controller/controller.ts';
import { ControllerRunner } from '../../manager/controller/runner.ts';

/** A controller in its runner, not started, and silent unless it is given a logger. */
export function runnerOf<C>(
  Class: new (components: C) => Controller,
  given: Omit<NoInfer<C> & ControllerComponents, 'logger'> & Partial<ControllerComponents>,
) {
  const components = { logger: silentLogger, ...given } as C & ControllerComponents;
  return new ControllerRunner(components, new Class(components));
}
