/*
 * adopted-style - stands in for the <style> elements of xterm.js, which the Content-Security-Policy forbids. The policy
 * allows a constructed style sheet. vite.config.ts makes xterm.js create this element.
 */
class AdoptedStyle extends HTMLElement {
  readonly #sheet = new CSSStyleSheet()

  override get textContent(): string {
    return ''
  }
  override set textContent(rules: string | null) {
    this.#sheet.replaceSync(rules ?? '')
  }

  connectedCallback(): void {
    document.adoptedStyleSheets = [...document.adoptedStyleSheets, this.#sheet]
  }
  disconnectedCallback(): void {
    document.adoptedStyleSheets = document.adoptedStyleSheets.filter((one) => one !== this.#sheet)
  }
}

customElements.define('adopted-style', AdoptedStyle)
