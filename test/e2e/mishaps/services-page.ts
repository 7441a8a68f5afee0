import type { Browser } from 'puppeteer-core';
import { launch, Tab } from '../dashboard/browser.ts';
import { Tunnel } from '../dashboard/tunnel.ts';
import type { Lab } from '../lab.ts';

/** The dashboard's list of services, in a browser. */
export class ServicesPage {
  #browser: Browser | undefined;
  #tunnel: Tunnel | undefined;
  #tab: Tab | undefined;

  /** Logs in again if it is open already. */
  async open(lab: Lab): Promise<void> {
    await this.#tab?.page.close();
    this.#tab = undefined;
    this.#tunnel?.close();
    this.#browser ??= await launch();
    this.#tunnel = await Tunnel.open(lab, 'viewer');
    this.#tab = await Tab.open(this.#browser, this.#tunnel.link.href);
    await this.#tab.page.emulateMediaFeatures([
      { name: 'prefers-reduced-motion', value: 'reduce' },
    ]);
    await this.#tab.go('Services');
  }

  /** The tone of a service's status badge: `ok`, `warn`, `bad`, `busy` or `idle`. */
  async toneOf(service: string): Promise<string | undefined> {
    return this.#tab?.evaluate(`
      [...document.querySelectorAll('tbody tr')]
        .find((row) => row.querySelector('a').innerText === ${JSON.stringify(service)})
        ?.querySelector('.badge').className.replace('badge tone-', '')`);
  }

  async close(): Promise<void> {
    await this.#browser?.close();
    this.#tunnel?.close();
  }
}
