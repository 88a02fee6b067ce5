import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { ask, node, open, publish } from './browser.mjs';

/** Creates a topic as a person does, and waits for its page. */
async function create(page, name, fill = async () => {}) {
  await page.goto('/console/topics');
  await page.getByRole('button', { name: 'Create topic' }).click();
  const dialog = page.getByRole('dialog');
  await page.keyboard.type(name); // the first field has the focus
  await fill(dialog);
  await dialog.getByRole('button', { name: 'Create topic' }).click();
  await page.getByRole('heading', { name, exact: true }).waitFor();
}

/** The cells of the row that contains a text, as texts. */
const row = async (page, text) => (await page.getByRole('row').filter({ hasText: text }).getByRole('cell').allInnerTexts()).map((t) => t.trim());

/** Waits until a row begins with these cells. Some are unknown while a leader is elected, until the page loads its data again. */
async function expectRow(page, want) {
  const cells = async () => (await row(page, want[0])).slice(0, want.length);
  let got = await cells();
  for (const late = Date.now() + 120_000; `${got}` !== `${want}` && Date.now() < late; got = await cells()) await setTimeout(200);
  assert.deepEqual(got, want);
}

test('a topic is created with what was filled in, and listed', async (t) => {
  const page = await open(t, '/topics');
  await create(page, 'invoices', async (dialog) => {
    await dialog.getByLabel('Partitions').fill('4');
    await dialog.getByLabel('Replication factor').fill('3');
    await dialog.getByRole('combobox', { name: /^Retention/ }).selectOption('1 day');
    await dialog.getByLabel('Other settings').fill('max.message.bytes=2000000');
  });
  await page.getByRole('link', { name: 'Settings' }).click();
  await page.getByLabel('Only overrides of this topic').check();
  await page.getByRole('listitem', { name: 'retention.ms' }).getByText('86400000 = 1 d').waitFor();
  await page.getByRole('listitem', { name: 'max.message.bytes' }).getByText('2000000').waitFor();
  await page.getByRole('link', { name: 'Topics', exact: true }).last().click();
  await page.getByPlaceholder('Search topics').fill('voic');
  await page.getByText('1 of ').waitFor();
  await expectRow(page, ['invoices', '4', '3', '0']);
  await page.getByRole('row').filter({ hasText: 'invoices' }).getByRole('cell', { name: '1 d', exact: true }).waitFor();
});

test('a name that Kafka refuses is explained, and the dialog stays', async (t) => {
  const page = await open(t, '/topics');
  await page.getByRole('button', { name: 'Create topic' }).click();
  await page.getByRole('dialog').getByRole('textbox', { name: /^Name/ }).fill('.');
  await page.keyboard.press('Enter');
  await page.getByRole('dialog').getByRole('alert').waitFor();
});

test('a topic is deleted once its name was typed', async (t) => {
  const page = await open(t, '/topics');
  await create(page, 'old.news');
  await page.getByRole('button', { name: 'Delete topic' }).click();
  const dialog = page.getByRole('dialog');
  await page.keyboard.type('old-news');
  await page.keyboard.press('Enter');
  assert.equal(await dialog.isVisible(), true, 'the dialog is open after another name');
  await dialog.getByLabel('Type the name of the topic').fill('old.news');
  await page.keyboard.press('Enter');
  await page.getByText('old.news is deleted.').waitFor();
  await page.getByRole('heading', { name: 'Topics' }).waitFor();
  assert.equal(await page.getByRole('link', { name: 'old.news' }).count(), 0, 'links to the deleted topic');
});

test('internal topics are shown on request', async (t) => {
  await publish('reads', { id: 1 });
  await read('readers', 'reads');
  const page = await open(t, '/topics');
  await page.getByRole('link', { name: 'reads' }).waitFor();
  assert.equal(await page.getByRole('link', { name: '__consumer_offsets' }).count(), 0, 'links to internal topics at first');
  await page.getByLabel(/Show \d+ internal topic/).check();
  await page.getByRole('link', { name: '__consumer_offsets' }).waitFor();
});

test('partitions are shown and added', async (t) => {
  const page = await open(t, '/topics');
  await create(page, 'growing', (dialog) => dialog.getByLabel('Partitions').fill('2'));
  await page.getByRole('link', { name: 'Partitions', exact: true }).click();
  await page.getByRole('button', { name: 'Add partitions' }).click();
  await page.getByRole('dialog').getByLabel('New partition count').fill('5');
  await page.keyboard.press('Enter');
  await page.getByText('growing has 5 partitions.').waitFor();
  await page.getByRole('row').nth(5).waitFor();
  assert.equal(await page.getByRole('row').count(), 1 + 5, 'rows of the table of partitions');
});

test('a setting is changed and reset, and a change that deletes records is confirmed', async (t) => {
  await publish('settled', { id: 1 });
  const page = await open(t, '/topics/settled/settings');
  assert.equal(await page.getByRole('listitem').first().getAttribute('aria-label'), 'retention.ms', 'the first setting');
  await page.getByPlaceholder('Search settings').fill('retention.ms');
  const setting = page.getByRole('listitem', { name: 'retention.ms', exact: true });
  await setting.getByText('the default', { exact: true }).waitFor();
  await setting.getByRole('button', { name: 'Change' }).click();
  await page.getByLabel('Value for settled').fill('soon');
  await page.keyboard.press('Enter');
  await page.getByRole('dialog').getByRole('alert').waitFor();
  await page.getByLabel('Value for settled').fill('7');
  await page.keyboard.press('Enter');
  await page.getByRole('dialog').getByText('This change deletes 1 record of settled by age.').waitFor();
  await page.getByLabel('Delete these records').check();
  await page.getByLabel('Value for settled').fill('60000'); // the tick was for another value
  await page.keyboard.press('Enter');
  await page.getByRole('checkbox', { name: 'Delete these records', checked: false }).check();
  await page.getByRole('dialog').getByRole('button', { name: 'Change' }).click();
  await setting.getByText('60000 = 1 min').waitFor();
  await setting.getByText('otherwise 604800000, the default').waitFor();
  await setting.getByRole('button', { name: 'Reset' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Reset' }).click();
  await setting.getByText('the default', { exact: true }).waitFor();
});

test('the groups that read a topic are shown with their lag', async (t) => {
  await publish('watched', { id: 1 });
  await read('auditors', 'watched');
  for (let id = 2; id < 5; id++) await publish('watched', { id });
  const page = await open(t, '/topics/watched/groups');
  await page.getByRole('link', { name: 'auditors' }).waitFor();
  await expectRow(page, ['auditors', 'empty', '0', '3']);
});

test('a topic that does not exist is explained', async (t) => {
  const page = await open(t, '/topics/nothing/partitions');
  await page.getByText('There is no topic nothing, or you lack the permission to describe it.').waitFor();
});

/** Reads a topic to its end as a member of a group, commits that, and leaves. */
async function read(group, topic) {
  const { base_uri: at } = await ask('POST', `${node}/consumers/${group}`, { format: 'json', 'auto.offset.reset': 'earliest' });
  await ask('POST', at + '/subscription', { topics: [topic] });
  while ((await ask('GET', at + '/records?timeout=1000')).length === 0);
  await ask('POST', at + '/offsets');
  await ask('DELETE', at);
}

test('among many topics, the node searches for those that are not loaded', async (t) => {
  const page = await open(t, '/topics');
  await create(page, 'zebras');
  await page.route('**/api/topics?limit=1000', async (route) => {
    const [one] = await (await route.fetch()).json();
    await route.fulfill({ json: Array.from({ length: 1000 }, (_, i) => ({ ...one, name: `t${i}` })) });
  });
  await page.goto('/console/topics');
  await page.getByRole('button', { name: 'Load all' }).waitFor();
  await page.getByPlaceholder('Search topics').fill('zebr');
  await expectRow(page, ['zebras']);
  await page.getByPlaceholder('Search topics').fill('');
  await page.getByRole('button', { name: 'Load all' }).click();
  await expectRow(page, ['zebras']);
});
