// xterm.js writes <style> elements and style attributes, which the page's CSP blocks. The CSSOM is
// allowed, so its styles go there and the CSP needs no exception.

const SHEET_TAG = 'adopted-style';

/** Acts like <style>, through a constructed style sheet. */
class AdoptedStyle extends HTMLElement {
  readonly #sheet = new CSSStyleSheet();

  override get textContent(): string {
    return '';
  }

  override set textContent(css: string | null) {
    this.#sheet.replaceSync(css ?? '');
  }

  connectedCallback(): void {
    document.adoptedStyleSheets.push(this.#sheet);
  }

  disconnectedCallback(): void {
    document.adoptedStyleSheets = document.adoptedStyleSheets.filter(
      (sheet) => sheet !== this.#sheet,
    );
  }
}

function setAttribute(this: HTMLElement, name: string, value: string): void {
  if (name === 'style') this.style.cssText = value;
  else Element.prototype.setAttribute.call(this, name, value);
}

/** Call it once. It affects only xterm.js, since Preact uses `createElementNS`. */
export function routeStylesThroughCssom(): void {
  customElements.define(SHEET_TAG, AdoptedStyle);
  const create = document.createElement.bind(document);
  document.createElement = (tag: string, options?: ElementCreationOptions) => {
    const element = create(tag === 'style' ? SHEET_TAG : tag, options);
    return tag === 'span' ? Object.assign(element, { setAttribute }) : element;
  };
}
