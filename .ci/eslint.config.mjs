// .ci/lint-scripts copies this file to the folder of its tools, where the imports are.
import js from "@eslint/js";
import globals from "globals";

export default [js.configs.recommended, { languageOptions: { globals: globals.browser } }];
