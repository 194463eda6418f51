// tools/lint sets NODE_PATH to the modules of package.json, which tools/peers keeps in the cache.

const {configs} = require("@eslint/js");
const globals = require("globals");

module.exports = [
  configs.recommended,
  {rules: {"eqeqeq": "error", "no-var": "error", "prefer-const": "error", "no-eval": "error", "no-implied-eval": "error"}},
  {files: ["firmware/**"], languageOptions: {globals: globals.browser}, rules: {"max-len": ["error", 100]}},
  {ignores: ["firmware/**"], languageOptions: {globals: globals.node}},
];
