// The rules that ESLint recommends, for scripts that run under Node.js.
const js = require('@eslint/js');
const globals = require('globals');

module.exports = [js.configs.recommended, {languageOptions: {globals: globals.node}}];
