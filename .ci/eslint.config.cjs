// The rules that ESLint recommends. The console and the site run in a browser, and all other scripts under Node.js. The
// tests of the console also have functions that they send to the browser.
const js = require('@eslint/js');
const stylistic = require('@stylistic/eslint-plugin');
const globals = require('globals');

const CONSOLE = 'features/insight/src/**/*.js';
const SITE = 'packaging/site/*.js';
const CONSOLE_TESTS = 'tests/system/console/**/*.js';

module.exports = [
  js.configs.recommended,
  { ignores: [CONSOLE, SITE], languageOptions: { globals: globals.node } },
  {
    files: [CONSOLE, CONSOLE_TESTS, SITE],
    languageOptions: { globals: globals.browser },
    plugins: { stylistic },
    rules: { 'stylistic/max-len': ['error', { code: 120 }], eqeqeq: ['error', 'smart'], 'prefer-const': 'error' },
  },
  {
    // Keys, values and names are users' text, and must never become code or markup.
    files: [CONSOLE],
    rules: {
      'no-eval': 'error',
      'no-implied-eval': 'error',
      'no-new-func': 'error',
      'no-restricted-properties': [
        'error',
        ...['innerHTML', 'outerHTML', 'insertAdjacentHTML'].map((property) => ({ property })),
      ],
    },
  },
];
