import assert from 'node:assert/strict';
import { test } from 'node:test';
import { node, open } from './browser.mjs';

// The test in Go has opened a transaction of "mover" with 3 records in "accounts", and followed it by a record without one. The group
// "audit" reads that topic with read_committed.

test('a group that waits for a transaction links to it', async (t) => {
  const page = await open(t, '/groups/audit');
  await page.getByRole('status').filter({ hasText: 'The group waits for the transaction' }).getByRole('link', { name: 'mover' }).click();
  await page.getByRole('heading', { name: 'mover' }).waitFor();
});

test('the landing page warns of a transaction that holds back records, and of a check that failed', async (t) => {
  const page = await open(t, '/');
  await page.locator('.notice.warn').filter({ hasText: 'holds back 4 records of accounts' }).getByRole('link', { name: 'mover' }).first().waitFor();
  await page.route('**/api/attention', (route) => route.abort());
  await page.reload();
  await page.locator('.notice.warn').getByText('Consumer groups and transactions could not be checked: the last request got no response').waitFor();
  await page.route('**/api/attention', (route) => route.fulfill({ json: { groups: [], transactions: [], unsettled_groups: 1 } }));
  await page.locator('.notice.warn').getByText('The lag of 1 group could not be checked yet').waitFor();
});

test('the landing page names a transaction once, with the groups that wait for it', async (t) => {
  const page = await open(t, '/');
  const transaction = { transactional_id: 'mover', open_ms: 70_000, held: 4, topics: ['accounts'] };
  const groups = ['audit', 'ledger'].map((name) => ({ name, why: 'waits for the transaction mover', lag: 4, transaction }));
  await page.route('**/api/attention', (route) => route.fulfill({ json: { groups, transactions: [transaction] } }));
  await page.reload();
  await page.getByText('The group ledger waits for it, with a lag of 4 records.').waitFor();
  assert.equal(await page.getByRole('link', { name: 'mover' }).count(), 1, 'links to the transaction');
});

test('the list of groups shows a stable group that waits in amber, and none in green that could not be checked', async (t) => {
  const page = await open(t, '/groups');
  const audit = page.getByRole('row', { name: 'audit' });
  // The node reports a lag that stands still only after a minute, so its response gets the group at once.
  const found = await (await fetch(`${node}/console/api/attention`)).json();
  await page.route('**/api/attention', (route) => route.fulfill({ json: { ...found, groups: [{ name: 'audit', why: 'waits', lag: 4 }] } }));
  await page.reload();
  await audit.locator('.badge.warn').getByText('Stable').waitFor();
  await page.route('**/api/attention', (route) => route.abort());
  await page.reload();
  await page.getByText('could not be checked').waitFor();
  await audit.locator('.badge.quiet').getByText('Stable').waitFor();
});

test('an open transaction shows what it holds back, and can be aborted', async (t) => {
  const page = await open(t, '/transactions');
  await page.getByRole('row', { name: /mover open .*4 records accounts, partition 0/ }).waitFor();
  await page.getByText("can't read 4 records").waitFor();
  await page.getByRole('link', { name: 'mover' }).click();
  await page.getByText('waits for its producer to commit or abort it').waitFor();
  await page.getByRole('button', { name: 'Abort' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByText("This can't be undone.").waitFor();
  await dialog.getByRole('button', { name: 'Abort transaction' }).click();
  await page.getByText('The transaction of mover was aborted.').waitFor();
  await page.getByText('aborted', { exact: true }).waitFor();
  await page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: 'Transactions' }).click();
  await page.getByText('No transaction is open, or none that you have permission to see.').waitFor();
});
