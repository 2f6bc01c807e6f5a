// The paths start at the root of the repository, where .ci/run calls ESLint.
import js from '@eslint/js';
import globals from 'globals';

export default [
  js.configs.recommended,
  { rules: { 'eqeqeq': 'error', 'no-var': 'error', 'prefer-const': 'error' } },
  {
    files: ['appliance/internal/relay/api/invitation/script/*.js', 'appliance/internal/network/localpage/{files,photos,shrinking,positions,geotag/*}.js', 'appliance/internal/wallet/inboxcmd/script/*.js'],
    languageOptions: { sourceType: 'script', globals: globals.browser },
    rules: {
      // A name of a file stays text, and a draft stays in memory.
      'no-restricted-properties': ['error', ...['innerHTML', 'outerHTML', 'insertAdjacentHTML', 'cookie'].map((property) => ({ property }))],
      'no-restricted-globals': ['error', 'localStorage', 'sessionStorage', 'indexedDB'],
    },
  },
  { files: ['**/*.mjs'], languageOptions: { globals: globals.node } },
];
