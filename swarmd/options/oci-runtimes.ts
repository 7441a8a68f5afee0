import { OciRuntimes } from '../../worker/index.ts';
import type { DaemonOptions } from './options.ts';

export function ociRuntimesOf({ addRuntime, defaultRuntime }: DaemonOptions): OciRuntimes {
  return new OciRuntimes({ added: addRuntime, defaultName: defaultRuntime });
}
