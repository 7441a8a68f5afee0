import { existsSync, readFileSync } from 'node:fs';
import { type Kernel, LinuxKernel } from '../../../netdriver/index.ts';
import type { Api } from '../../bench/support/api.ts';
import type { Lab } from '../../e2e/lab.ts';

/** The hosts of a lab from outside: the kernel of each, and its API. */
export class Hosts {
  readonly lab: Lab;
  readonly #apis: ReadonlyMap<string, Api>;
  readonly #kernels = new Kernels();

  constructor(lab: Lab) {
    this.lab = lab;
    this.#apis = lab.apis();
  }

  get names(): readonly string[] {
    return this.lab.hosts;
  }

  api(host: string): Api {
    return this.#apis.get(host)!;
  }

  /** The first process of a host that is on, by its id on this machine. */
  init(host: string): string {
    return readFileSync(this.lab.file(host, 'init'), 'utf8').trim();
  }

  /** Throws while the host is off. */
  kernel(host: string): Kernel {
    return this.#kernels.of(this.init(host));
  }

  close(): void {
    for (const api of this.#apis.values()) api.close();
  }
}

/** The network namespaces of hosts, which are found through the first process of each. */
export class Kernels {
  readonly #known = new Map<string, Kernel>();

  /** Throws while the host is off. */
  of(init: string): Kernel {
    if (!existsSync(`/proc/${init}`)) throw new Error(`the host of process ${init} is off`);
    const kernel =
      this.#known.get(init) ??
      new LinuxKernel({
        directory: `/proc/${init}/root/run/netns`,
        host: `/proc/${init}/ns/net`,
      });
    this.#known.set(init, kernel);
    return kernel;
  }
}
