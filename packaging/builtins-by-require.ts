import { createRequire, isBuiltin } from 'node:module';
import type { Plugin } from 'esbuild';

const NAMESPACE = 'builtin';
const require = createRequire(import.meta.url);

/**
 * Turns imports of Node's modules into `require`, with only the exports in use. An `import` evaluates
 * all the lazy ones too: `node:http` alone would load Node's own copy of undici, for `WebSocket`.
 */
export const builtinsByRequire: Plugin = {
  name: 'builtins-by-require',
  setup({ onLoad, onResolve }) {
    onResolve({ filter: /^(node:)?[\w/]+$/ }, ({ kind, path }) => {
      if (kind !== 'import-statement' || !isBuiltin(path)) return undefined;
      return { path: path.replace(/^(node:)?/, 'node:'), namespace: NAMESPACE };
    });
    onLoad({ filter: /^node:/, namespace: NAMESPACE }, ({ path }) => ({ contents: facade(path) }));
  },
};

/** The annotation lets esbuild drop the unused exports. */
function facade(builtin: string): string {
  const exports = Object.keys(require(builtin)).map(
    (name) =>
      `const ${name}_ = /* @__PURE__ */ (() => builtin.${name})(); export { ${name}_ as ${name} };`,
  );
  return [`const builtin = require('${builtin}'); export default builtin;`, ...exports].join('\n');
}
