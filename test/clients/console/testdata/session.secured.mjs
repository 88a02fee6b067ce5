import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from './browser.mjs';
import { go } from './pages.mjs';

// A page that refreshes, one with a search, one that shows only its topic's summary, a form, and one without requests.
const paths = ['/groups', '/topics/orders', '/topics/orders/partitions', '/schemas/orders-value/register', '/nowhere'];

test('a session that ends leads from every kind of page to the login, and back', async (t) => {
  const page = await open(t, '/');
  await page.clock.install();
  for (const path of paths) {
    t.diagnostic(path);
    await page.getByLabel('User').fill('ann');
    await page.getByLabel('Password').fill('secret');
    await page.keyboard.press('Enter');
    await page.getByRole('link', { name: 'ann', exact: true }).waitFor();
    await go(page, path);
    await page.locator('main > .content, main > .outdated').first().waitFor();
    await page.evaluate(() => void fetch('/console/api/logout', { method: 'POST' }).then(() => (window.loggedOut = true)));
    await page.waitForFunction(() => window.loggedOut || location.pathname === '/console/login');
    await page.clock.fastForward(5000);
    await page.waitForURL('**/console/login?*');
    assert.equal(new URL(page.url()).searchParams.get('to'), path, 'the page to return to');
  }
});
