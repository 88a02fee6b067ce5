// ESLint's recommended rules for all JavaScript but the files that are older than this check. `make lint-js` runs it.
const js = require('@eslint/js');
const globals = require('globals');

const assets = 'gateway/http/console/assets';

// Take a file off this list when you rewrite it. Never add one.
const older = [
  `${assets}/{access-view,chart,json,keys,login,page,schema-text,schema-view,sentences,ui}.js`,
  `${assets}/pages/{access,cluster-changes,cluster,missing,quotas,register,rule,rules}.js`,
  `${assets}/pages/{schemas,subject,tokens,topics}.js`,
  `${assets}/pages/topic/{message,messages,partitions,publish,settings,topic}.js`,
  'test/clients/browser/testdata/login.test.mjs',
  'test/clients/console/testdata/{access,cluster,messages,schemas,topics}.test.mjs',
  'test/clients/console/testdata/{browser,login.secured}.mjs',
  'test/interop/logins/testdata/{kafkajs,nats}.js',
  'test/interop/testdata/{member,publish}.js',
];

module.exports = [
  { ignores: [...older, `${assets}/vendor/`, 'data/', 'dist/'] },
  js.configs.recommended,
  { files: [`${assets}/**/*.{js,mjs}`], languageOptions: { globals: globals.browser } },
  { files: ['**/*.js'], ignores: [`${assets}/**`], languageOptions: { sourceType: 'commonjs', globals: globals.node } },
  { files: ['**/*.{mjs,cjs}'], ignores: [`${assets}/**`], languageOptions: { globals: globals.node } },
  // Browser tests pass functions to the page.
  { files: ['test/clients/**/*.{js,mjs}'], languageOptions: { globals: globals.browser } },
];
