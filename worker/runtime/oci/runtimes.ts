import { SwarmError } from '../../../common/base/errors.ts';

/** The runtime of containers whose record names none. */
export const RUNC = 'runc';
/** containerd's shim for every runtime that has runc's command line. */
export const RUNC_SHIM = 'io.containerd.runc.v2';

const RUNTIME_NAME = /^\w[\w.-]{0,127}$/;
/** Never a path: containerd would execute it. `io.containerd.kata.v2` is `containerd-shim-kata-v2`. */
const SHIM_NAME = /^[\w-]+(\.[\w-]+)+\.v\d+$/;

/** What containerd needs to start a container with a runtime. */
export interface OciRuntime {
  readonly shim: string;
  /** The program that `RUNC_SHIM` runs; '' for other shims. */
  readonly binary: string;
}

const BUILT_IN: OciRuntime = { shim: RUNC_SHIM, binary: RUNC };

/** The OCI runtimes of a node, by name. */
export class OciRuntimes {
  readonly defaultName: string;
  readonly configured: ReadonlyMap<string, OciRuntime>;

  /** `added` are `name=path` or `name=shim`. Throws SWM_INVALID_ARGUMENT. */
  constructor({
    added = [],
    defaultName = RUNC,
  }: { added?: readonly string[]; defaultName?: string } = {}) {
    const configured = new Map([[RUNC, BUILT_IN]]);
    for (const text of added) {
      const [name, runtime] = parseRuntime(text);
      if (configured.has(name) || name === RUNC_SHIM) {
        throw new SwarmError('SWM_INVALID_ARGUMENT', `The runtime name ${name} is already taken.`);
      }
      configured.set(name, runtime);
    }
    this.configured = configured;
    this.defaultName = defaultName;
    this.get(defaultName);
  }

  /** Any shim can be named without being configured, as in Docker. Throws SWM_INVALID_ARGUMENT. */
  get(name: string): OciRuntime {
    const known = name === RUNC_SHIM ? BUILT_IN : this.configured.get(name);
    if (known) return known;
    if (RUNTIME_NAME.test(name) && SHIM_NAME.test(name)) return { shim: name, binary: '' };
    const names = [...this.configured.keys()].join(', ');
    throw new SwarmError('SWM_INVALID_ARGUMENT', `unknown or invalid runtime name: ${name}`, {
      hint: `This node has ${names}. Add others with the daemon option add-runtime.`,
    });
  }
}

function parseRuntime(text: string): [string, OciRuntime] {
  const [, name = '', target = ''] = /^([^=]*)=(.*)$/.exec(text) ?? [];
  if (RUNTIME_NAME.test(name)) {
    if (target === RUNC_SHIM) return [name, BUILT_IN];
    if (SHIM_NAME.test(target)) return [name, { shim: target, binary: '' }];
    // A relative path would be resolved in each container's bundle.
    if (target.startsWith('/') || RUNTIME_NAME.test(target)) {
      return [name, { shim: RUNC_SHIM, binary: target }];
    }
  }
  throw new SwarmError(
    'SWM_INVALID_ARGUMENT',
    `Expected name=path (crun=/usr/bin/crun) or name=shim (kata=io.containerd.kata.v2), not ${text}.`,
  );
}
