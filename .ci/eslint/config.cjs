// ESLint's recommended rules. .ci/lint names the files, and says through NODE_PATH where these packages are.
const js = require('@eslint/js');
const globals = require('globals');

const IN_BROWSER = ['src/cli/console/assets/**'];

module.exports = [
  js.configs.recommended,
  { linterOptions: { reportUnusedDisableDirectives: 'error' } },
  { files: IN_BROWSER, languageOptions: { sourceType: 'script', globals: globals.browser } },
  { files: ['**/*.mjs'], ignores: IN_BROWSER, languageOptions: { globals: globals.nodeBuiltin } },
  { files: ['**/*.js', '**/*.cjs'], ignores: IN_BROWSER, languageOptions: { sourceType: 'commonjs', globals: globals.node } },
];
