import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { ask, node, open, publish } from './browser.mjs';

async function send(method, path, body) {
  const answer = await fetch(`${node}/console/api/${path}`, { method, body: body && JSON.stringify(body) });
  if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${await answer.text()}`);
}

async function produce(topic, values) {
  for (const text of values) await send('POST', `topics/${topic}/messages`, { value: { text } });
}

async function fill(topic, values) {
  await send('POST', 'topics', { name: topic, partitions: 1 });
  await produce(topic, values);
}

const rows = (page) => page.locator('.messages summary');
const values = (page) => rows(page).evaluateAll((all) => all.map((r) => r.lastElementChild.textContent.trim()));
const click = (page, name) => page.getByRole('button', { name, exact: true }).click();
const finding = (topic, find) => `/topics/${topic}?${new URLSearchParams({ find })}`;

async function download(page, format) {
  await click(page, 'Download…');
  await page.getByRole('dialog').getByLabel('Format').selectOption(format);
  const [file] = await Promise.all([page.waitForEvent('download'), click(page, 'Download')]);
  return readFile(await file.path(), 'utf8');
}

test('text that is typed and not submitted changes no search, no download and no link', async (t) => {
  await fill('calls', ['bob', 'ann', ...Array(50).fill('ann again')]);
  const page = await open(t, finding('calls', 'text:ann'));
  await page.getByText('50 records found').waitFor();
  await page.getByRole('searchbox').fill('bob');
  await click(page, 'Continue search');
  await page.getByText('51 records found among 52').waitFor();
  assert.equal((await values(page)).at(-1), 'ann');
  await click(page, 'Follow');
  await produce('calls', ['bob is new', 'ann is new']);
  await rows(page).filter({ hasText: 'is new' }).first().waitFor();
  assert.deepEqual((await values(page)).slice(0, 2), ['ann is new', 'ann again']);
  assert.deepEqual(new URL(page.url()).searchParams.getAll('find'), ['text:ann']);
  assert.doesNotMatch(await download(page, 'json'), /bob/);
  assert.equal(await page.getByRole('searchbox').inputValue(), 'bob');
});

test('the dialog for a download names the search, and warns of changes that were not submitted', async (t) => {
  await fill('tickets', ['ann', 'bob']);
  const page = await open(t, `${finding('tickets', 'text:ann')}&partition=0&until=4102444800000`, { timezoneId: 'Asia/Tokyo' });
  await page.getByText('1 record found').waitFor();
  const dialog = page.getByRole('dialog');
  await click(page, 'Download…');
  assert.deepEqual(await dialog.locator('dd').allInnerTexts(),
    ['ann', 'Partition 0', 'The newest record', '2100-01-01 09:00:00 (Asia/Tokyo, UTC+09:00)']);
  assert.equal(await dialog.locator('.notice').count(), 0, 'warnings without a change');
  await click(page, 'Cancel');
  await page.getByRole('searchbox').fill('bob');
  await page.getByText('Press Search to apply your changes.').waitFor();
  await click(page, 'Download…');
  await dialog.getByText('The file is that of the last search.').waitFor();
  assert.equal(await dialog.locator('dd').first().innerText(), 'ann');
});

test('the form shows what is searched after a condition is removed, and an incomplete time is not dropped', async (t) => {
  await fill('forms', ['ann']);
  const page = await open(t, '/topics/forms?until=4102444800000');
  await click(page, 'And…');
  await page.getByRole('searchbox').first().fill('bob');
  await page.getByLabel('Remove this condition').first().click();
  await page.getByText('1 record found').waitFor();
  assert.equal(await page.getByRole('searchbox').inputValue(), '');
  await page.getByLabel('Until').focus();
  await page.keyboard.press('Backspace');
  await page.getByLabel('Partition', { exact: true }).selectOption('0');
  assert.equal(new URL(page.url()).search, '?until=4102444800000');
});

test('a space that was pasted with a key is pointed out', async (t) => {
  await fill('pasted', ['ann']);
  const page = await open(t, finding('pasted', 'key:ann '));
  await page.getByRole('status').filter({ hasText: '0 records found' }).getByText('begins or ends with a space').waitFor();
});

test('a key in a topic with too many partitions is searched in ranges', async (t) => {
  await send('POST', 'topics', { name: 'wide', partitions: 502, replicas: 1 });
  for (const partition of [3, 501]) await ask('POST', `${node}/console/api/topics/wide/messages`, { partition, key: { text: 'ann' } });
  const page = await open(t, finding('wide', 'key:ann'));
  await page.getByRole('alert').getByText('Search one range of them after the other').waitFor();
  for (const [range, partition] of [['0-499', 3], ['500-501', 501]]) {
    await page.getByLabel('Partition', { exact: true }).selectOption(`Partitions ${range}`);
    await page.getByText('1 record found among 1').waitFor();
    assert.match(await rows(page).textContent(), new RegExp(`partition ${partition}\\s`));
  }
  await send('DELETE', 'topics/wide');
});

test('a followed topic that is deleted loses its records, and the new one is shown from its start', async (t) => {
  await fill('reborn', ['old 0', 'old 1', 'old 2']);
  const page = await open(t, '/topics/reborn?live=yes');
  await rows(page).nth(2).waitFor();
  await send('DELETE', 'topics/reborn');
  await rows(page).first().waitFor({ state: 'detached' });
  await fill('reborn', ['new 0']);
  await page.getByText('The topic was deleted and created again.').waitFor();
  await produce('reborn', ['new 1']);
  await rows(page).nth(1).waitFor();
  assert.deepEqual(await values(page), ['new 1', 'new 0']);
});

test('a search is not continued in a new topic with the same name', async (t) => {
  await fill('swapped', Array(51).fill('old'));
  const page = await open(t, '/topics/swapped');
  await rows(page).nth(49).waitFor();
  await send('DELETE', 'topics/swapped');
  await fill('swapped', ['new']);
  await click(page, 'Show older');
  await page.getByRole('alert').filter({ hasText: 'deleted and created again' }).getByRole('button', { name: 'Try again' }).click();
  await rows(page).filter({ hasText: 'new' }).waitFor();
  assert.deepEqual(await values(page), ['new']);
});

test('escapes are searched and shown as their characters', async (t) => {
  await fill('names', [String.raw`{"name":"\u0418\u0432\u0430\u043D \"\ud83d\ude00\" \u202e\\u0041"}`, String.raw`иван in C:\\share`, 'Ivan']);
  const page = await open(t, finding('names', 'text:ИВАН'));
  await page.getByText('2 records found among 3').waitFor();
  assert.deepEqual(await values(page), [String.raw`иван in C:\\share`, '{"name":"Иван "😀" \\u202e\\u0041"}']);
  await rows(page).last().click();
  await page.getByRole('region', { name: 'Value' }).getByText('"Иван \\"😀\\" \\u202e\\\\u0041"').waitFor();
});

test('times in conditions are in the zone that the page names, also for a colleague in another one', async (t) => {
  await fill('shifts', ['{"at":"2025-01-15T11:00:00Z"}', '{"at":"2025-07-15T10:00:00Z"}', '{"at":"2025-07-15T12:00:00Z"}']);
  const page = await open(t, '/topics/shifts', { timezoneId: 'Europe/Oslo' });
  await page.getByText('Times are in Europe/Oslo').waitFor();
  await page.getByLabel('What to search').selectOption('JSON field');
  for (const [day, want] of [['2025-01-15', '2025-01-15T11'], ['2025-07-15', '2025-07-15T10']]) {
    await page.getByRole('searchbox').fill(`at = ${day} 12:00`);
    await page.keyboard.press('Enter');
    await page.getByText('1 record found among 3').waitFor();
    await rows(page).filter({ hasText: want }).waitFor();
  }
  const other = await open(t, page.url().slice(`${node}/console`.length), { timezoneId: 'Asia/Tokyo' });
  await other.getByText(/Times are in Asia\/Tokyo.* those in conditions in Europe\/Oslo/).waitFor();
  await rows(other).filter({ hasText: '2025-07-15T10' }).waitFor();
});

test('records are listed from a time until another, whatever their order, and a refresh leaves a time that is being typed', async (t) => {
  await fill('hours', []);
  const day = new Date(Date.now() - 48 * 3600_000).toISOString().slice(0, 10);
  const at = (hour) => Date.parse(`${day}T${hour}:00:00+09:00`);
  const body = JSON.stringify({ records: [12, 10, 14, 11, 13].map((hour) => ({ value: hour, timestamp: at(hour) })) });
  const answer = await fetch(`${node}/topics/hours`, { method: 'POST', headers: { 'Content-Type': 'application/vnd.kafka.json.v2+json' }, body });
  assert.equal(answer.status, 200, 'status of producing');
  const page = await open(t, `/topics/hours?from=time:${at(11)}`, { timezoneId: 'Asia/Tokyo' });
  await rows(page).filter({ hasText: '13:00:00' }).waitFor();
  assert.deepEqual(await values(page), ['12', '14', '11', '13']);
  await page.getByLabel('Until').fill(`${day}T13:00`);
  await click(page, 'Search');
  await page.getByText('2 records found').waitFor();
  assert.deepEqual(await values(page), ['12', '11']);
  assert.equal(new URL(page.url()).searchParams.get('until'), String(at(13)));

  const field = page.getByLabel('Time', { exact: true });
  await field.focus();
  await page.keyboard.press('Backspace'); // erases the first part of the date
  await publish('hours', 'now');
  await page.getByRole('group', { name: 'Summary' }).getByText(/^6\s*records$/).waitFor();
  assert.deepEqual(await field.evaluate((input) => [input.value, input.validity.badInput]), ['', true]);
});

test('the file for Excel has decimals as numbers', async (t) => {
  const amount = { name: 'amount', type: { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 } };
  const body = JSON.stringify({ schema: JSON.stringify({ type: 'record', name: 'Fee', fields: [amount] }) });
  const { id } = await (await fetch(`${node}/subjects/fees-value/versions`, { method: 'POST', body })).json();
  await fill('fees', []);
  await send('POST', 'topics/fees/messages', { value: { schema: id, text: '{"amount":138.78}' } });
  assert.match(await download(await open(t, '/topics/fees'), 'excel'), /""amount"":138\.78/);
});
