// The rules for new JavaScript files; .ci/javascript runs them.

import js from "@eslint/js";
import globals from "globals";

const scripts = ["node-guest/script/**", "host/teaching/workshop/**", "tests/guests/**"];
const scriptGlobals = Object.fromEntries(["me", "peers", "settings", "send", "persist", "apply"].map((name) => [name, "readonly"]));

export default [
  js.configs.recommended,
  { languageOptions: { globals: globals.browser } },
  { files: [...scripts, "node-guest/interpreter/**"], languageOptions: { sourceType: "script", globals: scriptGlobals } },
  // raftbox uses the top level of a script, and the functions of the skeleton are still empty.
  { files: scripts, rules: { "no-unused-vars": ["error", { vars: "local", args: "none" }] } },
];
