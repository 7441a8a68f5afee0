// Draws changes to a site, and predicts what each leaves. Pure: a seed always gives the same steps.
import type { Random } from '../../../common/base/random.ts';
import { seededRandom } from '../../support/seeded-random.ts';
import {
  CHOICES,
  FIRST_SITE,
  LAYOUT,
  mayBeRefused,
  mayRefuseHandover,
  type Option,
  restrictedBy,
  type Site,
} from './site.ts';

export type Tool = 'service' | 'stack';

export type Command =
  | { readonly verb: 'apply'; readonly tool: Tool; readonly flag?: '--detach' | '--force' }
  | { readonly verb: 'rollback'; readonly tool: Tool; readonly restoresAccess: boolean }
  | { readonly verb: 'rotate'; readonly secret: 'users' | 'cert' }
  | { readonly verb: 'promote' | 'take' };

export interface Action {
  readonly command: Command;
  /** What the command asks for. */
  readonly site: Site;
  /** The sites whose rules may apply once it has exited, the newest last. */
  readonly after: readonly Site[];
  readonly exitCode: 0 | 1;
  readonly mayBeRefused: boolean;
}

export interface Step {
  readonly kind: Kind;
  readonly actions: readonly Action[];
  readonly end: Site;
}

const OPTIONS = Object.keys(CHOICES) as Option[];
const ROUTE_OPTIONS = OPTIONS.filter((option) => !LAYOUT.some((one) => one === option));
/** These decide who gets in, and with which certificate, so they change more often. */
const OBSERVED: readonly Option[] = [...LAYOUT, 'tls', 'allow', 'basicAuth'];
const AUTOMATIC = 'steps=50,interval=5s';
const MANUAL = ['steps=0,interval=5s,manual', 'steps=50,interval=5s,manual'];

/** What applies to all versions at once. */
function accessOf({ allow, basicAuth, users, cert }: Site): Partial<Site> {
  return { allow, basicAuth, users, cert };
}

/** Records the actions of one step. */
class Script {
  readonly actions: Action[] = [];
  readonly start: Site;
  readonly #random: Random;
  #sites: readonly Site[];
  #version: number;

  constructor(random: Random, start: Site, firstVersion: number) {
    this.#random = random;
    this.start = start;
    this.#sites = [start];
    this.#version = firstVersion;
  }

  get site(): Site {
    return this.#sites.at(-1) as Site;
  }

  pick<T>(values: readonly T[]): T {
    return values[Math.floor(this.#random.float() * values.length)] as T;
  }

  tool(): Tool {
    return this.site.owner.stack ? this.pick(['service', 'stack']) : 'service';
  }

  other<K extends Option>(option: K): Site[K] {
    const values: readonly unknown[] = CHOICES[option];
    return this.pick(values.filter((value) => value !== this.site[option])) as Site[K];
  }

  /** The current site with other values for at least one of `options`. */
  changed(options: readonly Option[]): Site {
    const isDrawn = (option: Option) =>
      this.#random.float() < (OBSERVED.includes(option) ? 0.4 : 0.2);
    const drawn = [this.pick(options), ...options.filter(isDrawn)];
    const values = Object.fromEntries(drawn.map((option) => [option, this.other(option)]));
    return { ...this.site, ...values, canary: 'none' };
  }

  /** A new version of the application, with any change of its routes. */
  release(overrides: Partial<Site> = {}): Site {
    return { ...this.changed(OPTIONS), version: this.#version++, ...overrides };
  }

  apply(site: Site, tool = this.tool()): void {
    this.#add(this.#applying(tool), site, [site]);
  }

  detach(site: Site, tool: Tool): void {
    this.#add({ verb: 'apply', tool, flag: '--detach' }, site, [...this.#sites, site]);
  }

  /** Both versions run afterwards, under the new access rules. */
  canary(tool: Tool, overrides: Partial<Site> = {}): void {
    const site = this.release({ canary: this.pick(MANUAL), ...overrides });
    const stable = this.#sites.map((one) => ({ ...one, ...accessOf(site) }));
    this.#add(this.#applying(tool), site, [...stable, site]);
  }

  promote(): void {
    this.#add({ verb: 'promote' }, this.site, [this.site]);
  }

  /** The swarm rolls `site` back by itself. */
  fail(site: Site, tool: Tool): void {
    const { tls, timeout, idleTimeout, maxBody } = site;
    const end = { ...this.site, ...accessOf(site), tls, timeout, idleTimeout, maxBody };
    const { path, alias, port } = this.site;
    // A route that gets its name or port back also keeps its old restrictions, and may keep its scheme.
    const isMoved = site.path !== path || site.alias !== alias || site.port !== port;
    const guarded = isMoved ? [restrictedBy(this.site, site)] : [];
    this.#add({ verb: 'apply', tool }, site, [...guarded, end], 1);
    if (isMoved) this.apply({ ...end, canary: 'none' }, tool);
  }

  broken(canary = 'none'): Site {
    const site = this.release({ canary, defect: this.pick(['exits', 'answers 500'] as const) });
    // A canary shows an application's own errors to its share, unless a new target holds that back.
    const isHeld = canary === 'none' || site.protocol !== this.site.protocol;
    return isHeld ? site : { ...site, defect: 'exits' };
  }

  rollback(to: Site, tool: Tool, restoresAccess = false): void {
    const site = restoresAccess ? to : restrictedBy(to, this.site);
    this.#add({ verb: 'rollback', tool, restoresAccess }, site, [site]);
  }

  rotate(secret: 'users' | 'cert'): void {
    const after = this.#sites.map((site) => ({ ...site, [secret]: site[secret] + 1 }));
    this.#add({ verb: 'rotate', secret }, after.at(-1) as Site, after);
  }

  take(isStack: boolean): void {
    const name = `next${this.#version}`;
    const site = this.release({ owner: isStack ? { stack: name, key: 'web' } : { key: name } });
    this.#add({ verb: 'take' }, site, [site]);
  }

  /** Makes the current site the latest revision of a stack, which `stack rollback` returns to. */
  deployed(): Site {
    if (this.site.owner.stack) this.apply({ ...this.site, canary: 'none' }, 'stack');
    else this.take(true);
    return this.site;
  }

  /** A stack that is still deploying accepts only a forced deploy. */
  #applying(tool: Tool): Command {
    const isBusy = tool === 'stack' && this.#sites.length > 1;
    return { verb: 'apply', tool, ...(isBusy && { flag: '--force' }) };
  }

  #add(command: Command, site: Site, after: readonly Site[], exitCode: 0 | 1 = 0): void {
    const isUpdate = command.verb === 'apply' || command.verb === 'rollback';
    const refusable = isUpdate
      ? mayBeRefused(this.#sites, site)
      : command.verb === 'take' && mayRefuseHandover(this.site, site);
    this.actions.push({ command, site, after, exitCode, mayBeRefused: refusable });
    this.#sites = after;
  }
}

const USES_SECRETS = { basicAuth: true, tls: 'secret' } as const;

const SCRIPTS = {
  'route options': (s) => s.apply(s.changed(ROUTE_OPTIONS)),
  release: (s) => s.apply(s.release()),
  'a release during a release': (s) => {
    const tool = s.tool();
    s.detach(s.release(), tool);
    s.apply(s.release(), tool);
  },
  'a failing release': (s) => s.fail(s.broken(), 'service'),
  'a failing deploy': (s) => {
    s.deployed();
    s.fail(s.broken(), 'stack');
  },
  'a route that the tasks cannot serve': (s) => {
    const protocol = s.site.protocol === 'http' ? s.other('protocol') : 'http';
    const misroute = s.pick([{ protocol }, { stripPrefix: !s.site.stripPrefix }]);
    s.fail({ ...s.site, canary: 'none', misroute }, s.tool());
  },
  'service rollback': (s) => {
    s.apply(s.release(), 'service');
    s.rollback(s.start, 'service');
  },
  'stack rollback after a rotation': (s) => {
    const start = s.deployed();
    s.apply(s.release({ basicAuth: true }), 'stack');
    s.rotate('users');
    s.rollback(start, 'stack');
  },
  'a rollback that restores access': (s) => {
    const tool = s.tool();
    const start = tool === 'stack' ? s.deployed() : s.site;
    s.apply(s.release({ allow: s.other('allow') }), tool);
    s.rollback(start, tool, true);
  },
  'service rollback after rotations': (s) => {
    s.apply({ ...s.site, ...USES_SECRETS, canary: 'none' });
    for (const secret of ['cert', 'users'] as const) s.rotate(secret);
    s.rollback(s.site, 'service');
  },
  'an automatic canary': (s) => s.apply(s.release({ canary: AUTOMATIC })),
  'a release during a canary, promoted': (s) => {
    const tool = s.tool();
    s.canary(tool);
    s.canary(tool);
    s.promote();
  },
  'a rotation during a canary, rejected': (s) => {
    s.canary('service', { basicAuth: true });
    s.rotate('users');
    s.rollback(s.start, 'service');
  },
  'a failing canary': (s) => s.fail(s.broken(AUTOMATIC), s.tool()),
  'a renamed service': (s) => {
    const { owner } = s.site.owner.stack ? s.site : s.deployed();
    const key = owner.key === 'web' ? 'www' : 'web';
    s.apply(s.release({ owner: { ...owner, key } }), 'stack');
  },
  'a handover to a stack': (s) => s.take(true),
  'a handover to a service': (s) => s.take(false),
} satisfies Record<string, (script: Script) => void>;

export type Kind = keyof typeof SCRIPTS;
export const KINDS = Object.keys(SCRIPTS) as Kind[];

/** Deals every kind before it repeats one. A kind whose step may be refused is dealt again. */
export function drawSteps(seed: number, count: number): Step[] {
  const random = seededRandom(seed);
  const steps: Step[] = [];
  let deck: Kind[] = [];
  while (steps.length < count) {
    if (deck.length === 0) deck = KINDS;
    const script = new Script(random, steps.at(-1)?.end ?? FIRST_SITE, 10 * (steps.length + 1));
    const kind = script.pick(deck);
    SCRIPTS[kind](script);
    const { actions, site } = script;
    if (!actions.some((action) => action.mayBeRefused)) deck = deck.filter((one) => one !== kind);
    steps.push({ kind, actions, end: site });
  }
  return steps;
}
