// Drives the dashboard in headless Chromium. Page scripts are strings: these tests compile without DOM types.
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import axe from 'axe-core';
import puppeteer, { type Browser, type Page } from 'puppeteer-core';
import { programPath } from '../../support/tools.ts';
import { converges } from '../lab.ts';

/** The directory for screenshots; none are taken without it. */
const SCREENSHOTS = process.env['SWARM_E2E_SCREENSHOTS'];
const DESKTOP = { width: 1280, height: 800 };
const PHONE = { width: 390, height: 800 };

export function launch(hostRules: readonly string[] = []): Promise<Browser> {
  // Chromium's sandbox does not run as root, which the lab requires.
  const args = ['--no-sandbox', '--disable-gpu', '--no-proxy-server'];
  // Chromium's background services must not reach the internet.
  const rules = [...hostRules, 'MAP * ~NOTFOUND', 'EXCLUDE 127.0.0.1', 'EXCLUDE localhost'];
  args.push(`--host-resolver-rules=${rules.join(', ')}`);
  return puppeteer.launch({
    executablePath: programPath('chromium'),
    args,
    defaultViewport: DESKTOP,
    timeout: 120_000,
  });
}

/** A page with its own storage. It is operated by keyboard only. */
export class Tab {
  readonly page: Page;
  /** Uncaught exceptions, CSP violations and requests to other origins. */
  readonly violations: string[] = [];

  private constructor(page: Page, origin: string) {
    this.page = page;
    page.on('pageerror', (error) => this.violations.push(String(error)));
    page.on('console', (message) => {
      if (/Content Security Policy|Trusted/.test(message.text()))
        this.violations.push(message.text());
    });
    page.on('request', (request) => {
      // Chromium draws some form controls from data URLs.
      if (![`${origin}/`, 'data:'].some((own) => request.url().startsWith(own))) {
        this.violations.push(`request to ${request.url()}`);
      }
    });
  }

  static async open(browser: Browser, url: string): Promise<Tab> {
    const context = await browser.createBrowserContext();
    const tab = new Tab(await context.newPage(), new URL(url).origin);
    await tab.page.goto(url, { timeout: 0 });
    return tab;
  }

  evaluate<T>(script: string): Promise<T> {
    return this.page.evaluate(script) as Promise<T>;
  }

  texts(selector: string): Promise<string[]> {
    return this.evaluate(`${all(selector)}.map((element) => element.innerText)`);
  }

  /** Waits until the text of the matching elements contains or matches each expectation. */
  async shows(selector: string, ...expected: (string | RegExp)[]): Promise<void> {
    await converges(async () => {
      const text = (await this.texts(selector)).join('\n');
      for (const one of expected) {
        const isShown = typeof one === 'string' ? text.includes(one) : one.test(text);
        assert.ok(isShown, `${selector} lacks ${one}:\n${text}`);
      }
    });
  }

  /** Presses Enter on the link or button with this text. */
  async press(label: string, within = 'main'): Promise<void> {
    const controls = all(`${within} :is(a, button)`);
    await this.#focus(
      `${controls}.find((one) => one.innerText.startsWith(${JSON.stringify(label)}))`,
    );
    await this.page.keyboard.press('Enter');
  }

  /** Replaces the value of an input. */
  async type(selector: string, text: string): Promise<void> {
    await this.#focus(`${all(selector)}[0]`);
    await this.evaluate('document.activeElement.select()');
    await this.page.keyboard.type(text);
  }

  /** Opens a section, and then one of its objects. */
  async go(section: string, name?: string): Promise<void> {
    await this.press(section, '.sidebar nav');
    await this.shows('h1', section);
    if (!name) return;
    await this.press(name, 'table');
    await this.shows('h1', name);
  }

  /** Opens a location, as a bookmark would. */
  async visit(hash: string): Promise<void> {
    await this.evaluate(`location.hash = ${JSON.stringify(hash)}`);
  }

  /** Presses an action's button, and waits for the preview in its dialog. */
  async begin(action: string, within = 'main'): Promise<void> {
    await this.press(action, within);
    await this.shows('dialog h2', action);
    await this.#settle();
  }

  async confirm(action: string): Promise<void> {
    await this.press(action, 'dialog');
    await converges(async () => assert.deepEqual(await this.texts('dialog'), []));
  }

  /** The page's serious accessibility and layout faults, light and dark. Saves screenshots as `name`. */
  async inspect(name: string): Promise<string[]> {
    await this.#settle();
    if (await this.evaluate('!window.axe')) await this.evaluate(`${axe.source};0`);
    const faults: string[] = [];
    for (const [scheme, viewport] of [
      ['dark', PHONE],
      ['light', DESKTOP],
    ] as const) {
      await this.page.emulateMediaFeatures([{ name: 'prefers-color-scheme', value: scheme }]);
      await this.page.setViewport(viewport);
      const { violations } = await this.evaluate<axe.AxeResults>(
        `axe.run({ preload: false, resultTypes: ['violations'] }).then(({ violations }) => ({ violations }))`,
      );
      for (const { impact, id, nodes } of violations) {
        if (impact === 'serious' || impact === 'critical')
          faults.push(`${name}, ${scheme}: ${id}: ${nodes[0]?.html}`);
      }
      if (await this.evaluate('document.documentElement.scrollWidth > innerWidth')) {
        faults.push(`${name} is wider than ${viewport.width} px`);
      }
      const cutOff = await this.evaluate<string[]>(
        `${all('.scroll:has(.list)')}.filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.ariaLabel)`,
      );
      faults.push(...cutOff.map((table) => `${name}: ${table} is cut off at ${viewport.width} px`));
      if (!SCREENSHOTS) continue;
      mkdirSync(SCREENSHOTS, { recursive: true });
      const path =
        `${SCREENSHOTS}/${viewport === PHONE ? 'phone' : 'desktop'}-${name}.png` as const;
      await this.page.screenshot({ path, fullPage: true });
    }
    return faults;
  }

  async #settle(): Promise<void> {
    await converges(async () => assert.deepEqual(await this.texts('[aria-busy=true]'), []));
  }

  async #focus(element: string): Promise<void> {
    const script = `((element) => (element?.focus(), element === document.activeElement))(${element})`;
    await converges(async () => assert.ok(await this.evaluate(script), `cannot focus ${element}`));
  }
}

function all(selector: string): string {
  return `[...document.querySelectorAll(${JSON.stringify(selector)})]`;
}
