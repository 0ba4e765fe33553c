import { svelte } from '@sveltejs/vite-plugin-svelte'
import type { Rollup } from 'vite'
import { defineConfig } from 'vitest/config'

// One page, few requests: what the first look needs is one chunk, and all else has chunks of its own,
// loaded later (dynamic import). Names carry a hash of their content.

// The first line asks V8 to compile all of the first look's script while it arrives, beside the page's
// thread, and not each function there when it is first called.
const eager = {
  name: 'eager',
  generateBundle: {
    order: 'post',
    handler(_: unknown, bundle: Rollup.OutputBundle): void {
      for (const file of Object.values(bundle)) {
        if (file.type === 'chunk' && file.isEntry) {
          file.code = `//# allFunctionsCalledOnLoad\n${file.code}`
        }
      }
    },
  },
} as const

// The Content-Security-Policy allows no inline styles, so xterm.js must set its styles through the CSS object model.
// See src/terminal/adopted-style.ts.
const strictStyles = {
  name: 'strict-styles',
  transform(code: string, id: string): string | null {
    if (!id.endsWith('/@xterm/xterm/lib/xterm.mjs')) {
      return null
    }
    const changed = code.replaceAll('createElement("style")', 'createElement("adopted-style")').replace(/(\w+)\.setAttribute\("style",/g, 'Reflect.set($1.style,"cssText",')
    if (!changed.includes('"adopted-style"') || !changed.includes('"cssText"')) {
      throw new Error('this version of xterm.js sets its styles in another way')
    }
    return changed
  },
} as const

// Svelte does not declare these modules free of side effects, so the first chunk would get those that only later ones use.
const pureBindings = {
  name: 'pure-bindings',
  transform(_: string, id: string): { moduleSideEffects: false } | null {
    return id.includes('/svelte/src/internal/client/dom/') ? { moduleSideEffects: false } : null
  },
} as const

export default defineConfig({
  plugins: [svelte(), eager, strictStyles, pureBindings],
  base: '/',
  build: {
    target: 'es2022',
    outDir: 'build',
    sourcemap: false,
    modulePreload: { polyfill: false },
    assetsInlineLimit: 0, // the content security policy allows no data: urls for scripts
  },
  server: {
    proxy: { '^/s/': { target: 'http://127.0.0.1:7403', ws: true, changeOrigin: false } },
  },
  test: { include: ['tests/**/*.test.ts'], environment: 'node', testTimeout: 60_000 },
})
