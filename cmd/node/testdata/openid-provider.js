// An OIDC provider that prints its issuer URL, reads its client's redirect URI, and prints "ready". It exits when its input ends.
// With its defaults, ID tokens have only sub, and the other claims are in UserInfo. Only ann is verified.
const http = require('node:http');
const readline = require('node:readline');
const { default: Provider } = require('oidc-provider');

const findAccount = (_, name) => ({
  accountId: name,
  claims: () => ({
    sub: name,
    preferred_username: name.toUpperCase(),
    email: `${name}@example.com`,
    email_verified: name === 'ann',
    phone_number: '+12025550100',
    phone_number_verified: name === 'ann',
  }),
});

const server = http.createServer().listen(0, '127.0.0.1', () => {
  const issuer = `http://127.0.0.1:${server.address().port}`;
  const input = readline.createInterface({ input: process.stdin });
  input.on('close', () => process.exit());
  input.on('line', (redirect) => {
    const provider = new Provider(issuer, {
      clients: [{ client_id: 'troupe', client_secret: 'secret', redirect_uris: [redirect] }],
      claims: { profile: ['preferred_username'], email: ['email', 'email_verified'], phone: ['phone_number', 'phone_number_verified'] },
      findAccount,
    });
    server.on('request', provider.callback());
    console.log('ready');
  });
  console.log(issuer);
});
