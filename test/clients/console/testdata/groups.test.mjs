import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ask, node, open, publish } from './browser.mjs';

/** Publishes records, and lets a member of a group read and commit some of them. Returns the URL of the member. */
async function consume(group, topic, { published, read, subscribes = true }) {
  for (let i = 0; i < published; i++) await publish(topic, { i });
  const settings = { name: 'reader', format: 'json', 'auto.offset.reset': 'earliest', 'auto.commit.enable': 'false' };
  const { base_uri: member } = await ask('POST', `${node}/consumers/${group}`, settings);
  if (subscribes) await ask('POST', `${member}/subscription`, { topics: [topic] });
  else await ask('POST', `${member}/assignments`, { partitions: [{ topic, partition: 0 }] });
  for (let records = []; !records.length; ) records = await ask('GET', `${member}/records?timeout=1000`);
  await ask('POST', `${member}/offsets`, { offsets: [{ topic, partition: 0, offset: read - 1 }] });
  return member;
}

test('a group shows its lag, its members and why it lags', async (t) => {
  const member = await consume('billing', 'invoices', { published: 5, read: 2 });
  t.after(() => ask('DELETE', member));
  const page = await open(t, '/groups');
  const row = page.getByRole('row', { name: 'billing' });
  await row.getByText('stable').or(row.getByText('Stable')).waitFor();
  await row.getByRole('link', { name: 'billing' }).click();
  await page.getByRole('heading', { name: 'billing' }).waitFor();
  await page.getByText('Lag in the last hour').waitFor();
  await page.getByText('records behind').first().waitFor();
  assert.match(await page.getByRole('row', { name: /invoices 0 2 5 3/ }).textContent(), /reader|member|has it/i);
  await page.getByText('invoices: 0').waitFor();
  await page.getByText(/joined/).first().waitFor();
});

test('offsets can be reset when the members are gone', async (t) => {
  const member = await consume('shipping', 'parcels', { published: 4, read: 4 });
  const page = await open(t, '/groups/shipping');
  await page.getByRole('link', { name: 'Reset offsets' }).click();
  await page.getByText('Stop this consumer first').waitFor();
  const button = page.getByRole('button', { name: 'Reset 1 partition' });
  await button.waitFor();
  assert.equal(await button.isDisabled(), true, 'the button is disabled while there are members');

  await ask('DELETE', member);
  await page.getByText('Stop this consumer first').waitFor({ state: 'detached' });
  await page.getByLabel('At an offset').check();
  await page.getByRole('spinbutton', { name: 'Offset' }).fill('1');
  await page.keyboard.press('Tab');
  await page.getByText('The group reads 3 records again.').waitFor();
  await button.click();
  await page.getByText('The offsets of shipping were reset.').waitFor();
  await page.getByRole('row', { name: /parcels 0 1 4 3/ }).waitFor();
});

test('lags and a reset of all topics include partitions without a commit', async (t) => {
  // A group that subscribes would get a commit in the added partition.
  await ask('DELETE', await consume('packing', 'boxes', { published: 5, read: 3, subscribes: false }));
  const grown = await fetch(`${node}/console/api/topics/boxes/partitions`, {
    method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify({ partitions: 2 }),
  });
  assert.equal(grown.ok, true, await grown.text());
  for (let i = 0; i < 7; i++) await publish('boxes', { i }, '?partition=1');
  const page = await open(t, '/topics/boxes/groups');
  await page.getByRole('row', { name: /packing empty 0 9/ }).waitFor();
  await page.getByRole('link', { name: 'packing' }).click();
  await page.getByText('The lag includes 7 records in 1 partition without a committed offset.').waitFor();
  await page.getByRole('row', { name: /boxes 0 3 5 2 –/ }).waitFor(); // no rate without members
  await page.getByRole('link', { name: 'Reset offsets' }).click();
  await page.getByLabel('At the end').check();
  await page.getByText('The group skips 9 records. Its lag in these partitions will be 0.').waitFor();
  await page.getByRole('button', { name: 'Reset 2 partitions' }).click();
  await page.getByText('The group has no lag.').waitFor();
  await page.getByRole('row', { name: /boxes 1 7 7 0/ }).waitFor();

  await page.route('**/why', (route) => route.abort());
  await page.getByRole('alert').getByText('The lag is not known').waitFor();
  assert.equal(await page.getByText('The group has no lag.').count(), 0, 'the outdated verdict is gone');
});

test('a group without members can be deleted', async (t) => {
  await ask('DELETE', await consume('reports', 'sales', { published: 1, read: 1 }));
  const page = await open(t, '/groups?find=reports');
  await page.getByRole('button', { name: 'Delete reports' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Delete group' }).click();
  await page.getByText('The group reports was deleted.').waitFor();
  await page.getByText('Nothing contains “reports”.').waitFor();
});

test('deleting the progress of a redrive needs a tick', async (t) => {
  await ask('DELETE', await consume('__redrive.mailer', 'returned', { published: 1, read: 1 }));
  const page = await open(t, '/groups/__redrive.mailer');
  const dialog = page.getByRole('dialog');
  await page.getByRole('button', { name: 'Delete', exact: true }).click();
  await dialog.getByRole('button', { name: 'Delete group' }).click();
  await dialog.getByRole('alert').getByText('sends all letters again').waitFor();
  await dialog.getByRole('checkbox').check();
  await dialog.getByRole('button', { name: 'Delete group' }).click();
  await page.getByText('The group __redrive.mailer was deleted.').waitFor();
});

test('the list names groups that nobody reads for', async (t) => {
  await ask('DELETE', await consume('forgotten', 'letters', { published: 9, read: 1 }));
  const page = await open(t, '/groups');
  await page.locator('tbody tr').first().getByRole('link', { name: 'forgotten' }).waitFor(); // the lag is measured every 10 s
  await page.getByRole('status').getByText('records to read, and no members').waitFor();
});

test('a group that does not exist says so', async (t) => {
  const page = await open(t, '/groups/nobody');
  await page.getByRole('alert').getByText('There is no group nobody.').waitFor();
});
