import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from './browser.mjs';

test('a queue whose jobs have all failed is green on no page, and counts its dead letters until they are sent back', async (t) => {
  const page = await open(t, '/');
  const warning = page.locator('.notice.warn').getByText('The queue <mailer> has 3 dead letters to send back.');
  await warning.waitFor();
  await page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: 'Groups' }).click();
  await page.getByRole('row', { name: 'share' }).waitFor();
  await warning.getByRole('link').click();
  await page.locator('.notice.warn').getByText('The group has no lag. It has 3 dead letters to send back.').waitFor();
  await page.getByText(/^3\s*dead letters wait$/).waitFor();
  assert.equal(await page.locator('main .good').count(), 0, 'green elements');
  await page.getByRole('button', { name: 'Send dead letters back' }).click();
  await page.getByRole('dialog').getByText('The group has 3 dead letters to send back.').waitFor();
  await page.getByRole('button', { name: 'Send back' }).click();
  await page.getByText(/^0\s*dead letters wait$/).waitFor();
});

test('a draining node has the state of the command line, and is not green', async (t) => {
  const page = await open(t, '/');
  await page.getByRole('button', { name: 'Change node 3' }).click();
  await page.getByRole('radio', { name: /^Drain/ }).check();
  await page.getByRole('dialog').getByRole('button', { name: 'Change node' }).click();
  await page.locator('.badge.warn').getByText('alive, draining').waitFor();
});

test('a link without its source is not following, and neither are its topics', async (t) => {
  const page = await open(t, '/links/dr');
  const lag = { state: 'following', lag_records: null, lag_seconds: 4 };
  const json = { ...lag, name: 'dr', source: 'a:1', topics: [{ ...lag, topic: 'orders', partitions: 1 }], topic_count: 1,
    problems: ['the source does not respond'], problem_count: 1, forks: [] };
  await page.route('**/api/links/dr', (route) => route.fulfill({ json }));
  await page.getByRole('row', { name: 'orders not following' }).waitFor();
  await page.getByRole('group', { name: 'From the source' }).getByText('not following').waitFor();
  assert.equal(await page.locator('main .good').count(), 0, 'green elements');
});

test('a remedy links to the manual instead of naming its file', async (t) => {
  const page = await open(t, '/');
  const cluster = await (await page.request.get('/console/api/cluster')).json();
  const faults = [{ cause: 'node_down', severity: 'problem', node: 2, text: 'down', remedy: 'see docs/recover/failures.md#a-lost-node' }];
  await page.route('**/api/cluster', (route) => route.fulfill({ json: { ...cluster, faults } }));
  const link = page.getByRole('link', { name: '“A lost node” in the manual' });
  assert.match(await link.getAttribute('href'), /^https:.*\/docs\/recover\/failures\.md#a-lost-node$/);
  assert.doesNotMatch(await page.locator('main').innerText(), /docs\//);
});

test('neither the page of a proxy nor a mistake of a script reaches the screen', async (t) => {
  const page = await open(t, '/topics/jobs');
  await page.route('**/messages?*', (route) => route.fulfill({ status: 502, body: '<html>Bad Gateway' }));
  await page.reload();
  await page.getByText('The response has the status 502').first().waitFor();
  await page.route('**/api/groups', (route) => route.fulfill({ json: {} }));
  await page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: 'Groups' }).click();
  await page.getByRole('alert').getByText('The page can’t use the node’s response.').waitFor();
});
