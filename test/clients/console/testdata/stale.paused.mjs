// Time passes on the browser's fake clock. A paused node accepts connections, and never responds.
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { ask, node, open } from './browser.mjs';
import { go, paths } from './pages.mjs';

const signal = (name) => process.kill(Number(process.env.NODE_PID), name);
const fresh = (page) => page.locator('main > .content:not(.stale)');
const stale = (page) => page.locator('main > .content.stale');
const notice = (page) => page.locator('main > .outdated');

before(async () => {
  await ask('POST', `${node}/subjects/accounts-value/versions`, { schema: '"string"' });
  await ask('POST', `${node}/admin/links/dr/create`, { settings: { bootstrap: process.env.SOURCE_KAFKA } });
});

async function openWithClock(t, path) {
  const page = await open(t, '/nowhere');
  t.after(() => signal('SIGCONT'));
  await page.clock.install();
  await page.goto('/console' + path);
  await fresh(page).waitFor();
  return page;
}

/** Lets time pass in steps until something is visible, for at most some seconds. */
async function passUntil(page, wanted, most) {
  for (let seconds = 0; seconds <= most; seconds += 5) {
    if (await wanted.isVisible()) return;
    await page.clock.fastForward(5000);
  }
  assert.fail(`got this after ${most} s, want ${wanted}:\n${await page.locator('main').innerText()}`);
}

/** Holds the requests for a URL. The result has a promise of the first one. */
async function hold(page, url) {
  let arrived;
  const first = new Promise((resolve) => (arrived = resolve));
  await page.route(url, (route) => arrived(route));
  return { first };
}

/** Lets time pass, in which the node responds to the pages' other requests. */
async function passWithLiveNode(page, seconds) {
  for (let i = 0; i < seconds; i += 10) {
    await page.evaluate(async () => (await import('/console/assets/api.js')).api('session'));
    await page.clock.fastForward(10_000);
  }
}

test('every page turns grey with its age while its node is paused, and recovers by itself', async (t) => {
  const page = await openWithClock(t, '/');
  for (const path of paths) {
    t.diagnostic(path);
    await go(page, path);
    await fresh(page).waitFor();
    signal('SIGSTOP');
    await passUntil(page, stale(page), 40);
    assert.match(await notice(page).innerText(), /Out of date: this data is \d.* old/, path);
    assert.equal(await stale(page).evaluate((e) => getComputedStyle(e).filter), 'grayscale(1)', path);
    signal('SIGCONT');
    await fresh(page).waitFor();
  }
});

test('a paused node is not alive, its uptime stands still, and its requests end', async (t) => {
  const page = await openWithClock(t, '/');
  await page.getByRole('cell', { name: 'alive' }).waitFor();
  signal('SIGSTOP');
  await passUntil(page, stale(page), 40);
  const row = await page.locator('tbody tr').first().innerText();
  assert.doesNotMatch(row, /alive/);
  await passUntil(page, notice(page).getByText('The node does not respond.'), 60);
  assert.equal(await page.locator('tbody tr').first().innerText(), row, 'the row of the node');
  assert.match(await page.title(), /out of date/);
  signal('SIGCONT');
  await page.getByRole('cell', { name: 'alive' }).waitFor();
});

test('a page that was never opened opens while the node is down, and loads when it returns', async (t) => {
  const page = await openWithClock(t, '/');
  for (const [path, title] of [['/configs', 'Broker configs'], ['/topics/accounts', 'accounts'], ['/access/rules/new', 'New ACL']]) {
    await page.route('**/*', (route) => route.abort('connectionrefused'));
    await go(page, path);
    await page.getByRole('heading', { name: title, exact: true }).waitFor();
    await notice(page).getByText('The node does not respond.').waitFor();
    await page.unrouteAll();
    await fresh(page).waitFor();
  }
});

test('a slow response is shown, and delays the next refresh by seconds only', async (t) => {
  const page = await openWithClock(t, '/reassignments');
  const slow = await (await hold(page, '**/api/cluster')).first;
  await passWithLiveNode(page, 60);
  await notice(page).getByText('Waiting for the node to respond').waitFor();
  const next = await hold(page, '**/api/cluster');
  const asked = page.waitForRequest('**/api/cluster');
  await slow.fulfill({ json: { moves: [{ topic: 'late', partition: 0 }] } });
  await page.getByRole('link', { name: 'late' }).waitFor();
  await asked;
  await (await next.first).continue();
  await page.unrouteAll();
  await fresh(page).waitFor();
});

test('a read that gets lost is repeated', async (t) => {
  const page = await openWithClock(t, '/reassignments');
  await (await hold(page, '**/api/cluster')).first;
  await passWithLiveNode(page, 120);
  await notice(page).getByText('has not responded to this request for two minutes').waitFor();
});

const long = {
  download: ['**/download', "blob('topics/accounts/download').then((file) => file.text())"],
  search: ['**/messages', "lines('topics/accounts/messages').next().then(({ value }) => JSON.stringify(value))"],
  change: ['**/balance', "api('balance', { method: 'POST' }).then(JSON.stringify)"],
};

for (const [name, [url, call]] of Object.entries(long)) {
  const begin = (page) => page.evaluate(`import('/console/assets/api.js').then(({ api, blob, lines }) => ${call}).catch((e) => e.message)`);

  test(`a silent ${name} may take minutes while its node lives, and fails when that is paused`, async (t) => {
    const page = await openWithClock(t, '/connect');
    let held = await hold(page, url);
    let result = begin(page);
    const route = await held.first;
    await passWithLiveNode(page, 200);
    await route.fulfill({ body: '{"done":true}\n' });
    assert.equal((await result).trim(), '{"done":true}');

    held = await hold(page, url);
    result = begin(page);
    await held.first;
    signal('SIGSTOP');
    for (let ended; !ended; ended = await Promise.race([result, undefined])) await page.clock.fastForward(10_000);
    assert.match(await result, name === 'change' ? /does not respond.*may have been made/ : /does not respond/);
  });
}

test('a hidden tab loads nothing, keeps a download alive, and is grey on its return until it has loaded', async (t) => {
  const page = await openWithClock(t, '/reassignments');
  const hide = (hidden) => page.evaluate((value) => {
    Object.defineProperty(document, 'hidden', { value, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'));
  }, hidden);
  await hide(true);
  await passUntil(page, stale(page), 60);
  const download = await hold(page, '**/download');
  const file = page.evaluate(async () => (await (await import('/console/assets/api.js')).blob('topics/accounts/download')).text());
  const route = await download.first;
  const probed = page.waitForResponse('**/api/session');
  await page.clock.fastForward(3600_000);
  await page.clock.fastForward(10_000);
  await probed;
  await route.fulfill({ body: 'records' });
  assert.equal(await file, 'records');

  const refresh = await hold(page, '**/api/cluster');
  await hide(false);
  const load = await refresh.first;
  await notice(page).getByText(/data is 1 h.* old/).waitFor();
  await load.continue();
  await page.unrouteAll();
  await fresh(page).waitFor();
});
