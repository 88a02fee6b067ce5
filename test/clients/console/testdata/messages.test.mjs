import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { node, open, publish } from './browser.mjs';

const api = `${node}/console/api`;

async function send(path, body) {
  const answer = await fetch(`${api}/${path}`, { method: 'POST', body: JSON.stringify(body) });
  if (!answer.ok) throw new Error(`POST ${path}: ${answer.status} ${await answer.text()}`);
  return answer.status === 204 ? undefined : answer.json();
}

/** Creates a topic with partitions and publishes values, each a text or a whole message. */
async function fill(topic, partitions, values) {
  await send('topics', { name: topic, partitions });
  for (const v of values) await send(`topics/${topic}/messages`, typeof v === 'string' ? { value: { text: v } } : v);
}

/** The messages in the list: closed ones have one line. */
const messages = (page) => page.locator('.messages summary');

/** Waits until the list has so many messages, and returns the values that it shows. */
async function shown(page, many) {
  if (many) await messages(page).nth(many - 1).waitFor();
  const all = await messages(page).evaluateAll((rows) => rows.map((r) => r.lastElementChild.textContent.trim()));
  assert.equal(all.length, many, `messages in the list: ${all}`);
  return all;
}

test('the newest messages come first, and older ones on request', async (t) => {
  await fill('many', 3, Array.from({ length: 52 }, (_, i) => `message ${i}`));
  const page = await open(t, '/topics/many');
  const first = await shown(page, 50);
  assert.deepEqual([first[0], first[49]], ['message 51', 'message 2']);
  await page.getByRole('button', { name: 'Show older' }).click();
  assert.equal((await shown(page, 52))[51], 'message 0');
  assert.equal(await page.getByRole('button', { name: 'Show older' }).count(), 0, 'buttons at the end');

  // A search stops when it has found enough, too.
  await page.getByRole('searchbox').fill('MESSAGE');
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'Continue search' }).click();
  await page.getByText('52 records found among 52').waitFor();
});

test('a message opens with everything that it has', async (t) => {
  await fill('parts', 1, [
    {
      key: { text: 'k1' }, value: { text: '{"id":12345678901234567890,"note":"<b>bold</b>"}' }, headers: [{ name: 'trace-id', value: '=1f' }],
    },
    { key: { text: 'k1' }, value: null },
    { value: { bytes: 'AAH//g==' } },
  ]);
  const page = await open(t, '/topics/parts');
  assert.deepEqual((await shown(page, 3)).slice(0, 2), ['00 01 ff fe', 'tombstone']);
  await messages(page).last().focus();
  await page.keyboard.press('Enter');
  const value = page.getByRole('region', { name: 'Value' });
  await value.getByText('12345678901234567890').waitFor();
  await value.getByText('"<b>bold</b>"').waitFor();
  await page.getByRole('cell', { name: 'trace-id' }).waitFor();
  await value.getByRole('button', { name: 'Hex' }).click();
  await value.getByText('7b 22 69 64').waitFor();
  await page.reload(); // the URL has the open message
  await value.getByText('12345678901234567890').waitFor();
});

test('long values are cut until they are asked for', async (t) => {
  await fill('long', 1, ['x'.repeat(300_000) + 'the end']);
  const page = await open(t, '/topics/long');
  await messages(page).first().click();
  const value = page.getByRole('region', { name: 'Value' });
  await value.getByText('xxxx').waitFor();
  assert.equal(await value.getByText('the end').count(), 0, 'ends that are shown');
  await value.getByRole('button', { name: 'Show all 293 KiB' }).click();
  await value.getByText('the end').waitFor();
});

test('text, fields and headers are searched, and the URL shows the same to others', async (t) => {
  await fill('trips', 4, [
    '{"customer":{"city":"Oslo"},"price":5}', '{"customer":{"city":"Oslo"},"price":15}',
    { value: { text: '{"customer":{"city":"Rome"},"price":20}' }, headers: [{ name: 'source', value: 'app' }] }, 'no JSON from OSLO',
  ]);
  const page = await open(t, '/topics/trips');
  await shown(page, 4);
  const search = async (kind, text) => {
    await page.getByLabel('What to search').last().selectOption(kind);
    await page.getByRole('searchbox').last().fill(text);
    await page.keyboard.press('Enter');
  };
  await search('Text', 'oslo');
  await page.getByText('3 records found among 4').waitFor();
  await search('JSON field', 'customer.city = Oslo');
  await page.getByText('2 records found among 4').waitFor();
  await page.getByRole('button', { name: 'And…' }).click();
  await search('JSON field', 'price > 10');
  await page.getByText('1 record found among 4').waitFor();
  const other = await open(t, page.url().slice(`${node}/console`.length));
  await other.getByText('1 record found among 4').waitFor();
  assert.match((await shown(other, 1))[0], /15/);
  await page.goBack();
  await page.getByText('2 records found among 4').waitFor();
  await search('Header', 'source = app');
  await page.getByText('1 record found among 4').waitFor();
  await search('JSON field', '= 3');
  await page.getByRole('alert').getByText('a condition needs a name').waitFor();
});

test('a key is searched in all partitions', async (t) => {
  await fill('keyed', 8, [['a', 'one'], ['a', 'two'], ['b', 'other']].map(([key, text]) => ({ key: { text: key }, value: { text } })));
  const page = await open(t, '/topics/keyed?find=key%3Aa');
  assert.deepEqual(await shown(page, 2), ['two', 'one']);
  await page.getByText('2 records found among 3').waitFor();
});

test('a search that finds nothing says how much it has searched', async (t) => {
  await fill('hay', 2, ['a', 'b', 'c']);
  const page = await open(t, '/topics/hay?find=text%3Aneedle');
  await page.getByText('0 records found among 3').waitFor();
});

test('messages are shown from an offset, and from a time', async (t) => {
  await fill('order', 1, ['zero', 'one', 'two']);
  const page = await open(t, '/topics/order');
  await shown(page, 3);
  await page.getByLabel('Begin with').selectOption('From an offset');
  await page.getByLabel('Offset').fill('1');
  await page.keyboard.press('Enter');
  await messages(page).filter({ hasText: 'zero' }).waitFor({ state: 'detached' });
  assert.deepEqual(await shown(page, 2), ['one', 'two']);
  await page.getByLabel('Begin with').selectOption('From a time'); // an hour ago
  assert.deepEqual(await shown(page, 3), ['zero', 'one', 'two']);
});

test('new messages appear while the topic is followed', async (t) => {
  await fill('stream', 2, ['first']);
  const page = await open(t, '/topics/stream');
  await shown(page, 1);
  await page.getByRole('button', { name: 'Follow' }).click();
  await publish('stream', 'second');
  await messages(page).filter({ hasText: 'second' }).waitFor();
  await page.getByRole('button', { name: 'Pause' }).click();
  await publish('stream', 'third');
  await page.getByRole('button', { name: 'Follow' }).click();
  await messages(page).filter({ hasText: 'third' }).waitFor();
  assert.deepEqual(await shown(page, 3), ['"third"', '"second"', 'first']);
});

test('a message is published as it was filled in', async (t) => {
  await send('topics', { name: 'inbox', partitions: 4 });
  const page = await open(t, '/topics/inbox');
  await page.getByText('There are no records here.').waitFor();
  await page.getByRole('button', { name: 'Produce record' }).click();
  const dialog = page.getByRole('dialog');
  await page.keyboard.type('k7'); // the first field has the focus
  await dialog.getByRole('textbox', { name: 'Value', exact: true }).fill('{"a":1}');
  await dialog.getByLabel('Headers').fill('from: me\nsum: a:b');
  await dialog.getByRole('spinbutton', { name: 'Partition' }).fill('3');
  await dialog.getByRole('button', { name: 'Produce' }).click();
  await page.getByText('Produced to partition 3 at offset 0.').waitFor();
  assert.deepEqual(await shown(page, 1), ['{"a":1}']);
  await messages(page).click();
  await page.getByRole('cell', { name: 'a:b' }).waitFor();
  await page.getByRole('button', { name: 'Produce again…' }).click();
  assert.equal(await dialog.getByRole('textbox', { name: 'Value', exact: true }).inputValue(), '{"a":1}');
  await dialog.getByLabel('Tombstone').check();
  await dialog.getByRole('textbox', { name: 'Value', exact: true }).fill('typed');
  assert.equal(await dialog.getByLabel('Tombstone').isChecked(), false, 'a tombstone after a value was typed');
  await dialog.getByLabel('Tombstone').check();
  await dialog.getByRole('button', { name: 'Produce' }).click();
  await messages(page).getByText('tombstone').waitFor();
});

test('values with a schema are read, searched and written as JSON', async (t) => {
  await send('topics', { name: 'typed', partitions: 1 });
  const schema = { type: 'record', name: 'Trip', fields: [{ name: 'city', type: ['null', 'string'] }, { name: 'km', type: 'long' }] };
  const body = JSON.stringify({ schema: JSON.stringify(schema) });
  const answer = await fetch(`${node}/subjects/typed-value/versions`, { method: 'POST', body });
  assert.equal(answer.status, 200, 'status of registering a schema');
  const page = await open(t, '/topics/typed');
  await page.getByRole('button', { name: 'Produce record' }).click();
  const dialog = page.getByRole('dialog');
  const value = dialog.getByRole('textbox', { name: 'Value', exact: true });
  await value.fill('{"city":{"string":"Oslo"},"km":"far"}');
  await dialog.getByRole('button', { name: 'Produce' }).click();
  await dialog.getByRole('alert').getByText('does not match schema').waitFor();
  await value.fill('{"city":{"string":"Oslo"},"km":7}');
  await dialog.getByRole('button', { name: 'Produce' }).click();
  await messages(page).getByText('Oslo').waitFor();
  await page.goto('/console/topics/typed?find=field%3Acity+%3D+Oslo');
  await messages(page).click();
  await page.getByText(/avro, schema \d+/).waitFor();
});

test('what is found is downloaded, and stays text in a spreadsheet', async (t) => {
  await fill('export', 2, ['=1+1', '{"a":"ø"}', 'left out']);
  const page = await open(t, '/topics/export?column=a');
  await shown(page, 3);
  await page.getByText('The list shows what consumers with read_committed get').waitFor();
  await page.getByLabel('What to search').selectOption('Text');
  const save = async (format) => {
    await page.getByRole('button', { name: 'Download…' }).click();
    await page.getByRole('dialog').getByText('The columns that you chose are not in the file').waitFor();
    await page.getByRole('dialog').getByLabel('Format').selectOption(format);
    const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('button', { name: 'Download', exact: true }).click()]);
    return [file.suggestedFilename(), await readFile(await file.path(), 'utf8')];
  };
  const [table, rows] = await save('Plain CSV');
  assert.equal(table, 'export.csv');
  assert.match(rows, /^partition,offset,time,key,value,headers\n/);
  assert.match(rows, /,'=1\+1,/);
  assert.match(rows, /,"\{""a"":""ø""\}",/);
  const [, forExcel] = await save('CSV for Excel, with semicolons');
  assert.match(forExcel, /^\ufeffpartition;offset;time;key;value;headers\r\n/);
  assert.match(forExcel, /;"'=1\+1";/);
  await page.getByRole('searchbox').fill('ø');
  await page.keyboard.press('Enter');
  await page.getByText('1 record found').waitFor();
  const [lines, text] = await save('JSON lines');
  assert.equal(lines, 'export.jsonl');
  const all = text.trim().split('\n').map((line) => JSON.parse(line));
  assert.deepEqual(all.map((m) => m.value), [{ a: 'ø' }]);
});

/** Registers a schema, and returns its id. */
async function register(subject, schemaType, schema) {
  const answer = await fetch(`${node}/subjects/${subject}/versions`, { method: 'POST', body: JSON.stringify({ schemaType, schema }) });
  assert.equal(answer.status, 200, 'status of registering a schema');
  return (await answer.json()).id;
}

test('decimals and times are shown with all their digits, and what a search leaves out is counted', async (t) => {
  const schema = await register('sales-value', 'AVRO', JSON.stringify({ type: 'record', name: 'Sale', fields: [
    { name: 'amount', type: { type: 'bytes', logicalType: 'decimal', precision: 30, scale: 2 } },
    { name: 'at', type: { type: 'long', logicalType: 'timestamp-micros' } },
  ] }));
  const sale = '{"amount":12345678901234567890.10,"at":"2026-01-01T00:00:00.000001Z"}';
  await fill('sales', 1, [{ value: { schema, text: sale } }, 'plain', '{"amount":"much"}']);
  const page = await open(t, `/topics/sales?${new URLSearchParams({ find: 'field:amount > 100' })}`);
  await page.getByText('1 record had a value that is not JSON.').waitFor();
  await page.getByText("1 record had a field or header that can't be compared").waitFor();
  assert.deepEqual(await shown(page, 1), [sale]);
});

test('numbers without a schema are read in the chosen format, which the URL keeps', async (t) => {
  await fill('counts', 1, [{ key: { bytes: 'AAAAAAAAACo=' }, value: { bytes: 'ACAAAAAAAAE=' } }]);
  const page = await open(t, '/topics/counts?find=key%3A42');
  await page.getByText('1 record could not be decoded').waitFor();
  await page.getByLabel('Keys without a schema').selectOption('long');
  await page.getByLabel('Values without a schema').selectOption('long');
  await page.waitForURL(/key_format=long&value_format=long/);
  await page.reload();
  assert.deepEqual(await shown(page, 1), ['9007199254740993']);
});

test('a download that is cut says so in its name and on the page', async (t) => {
  await fill('cut', 1, ['a', 'b', 'c']);
  const page = await open(t, '/topics/cut');
  await page.getByRole('button', { name: 'Download…' }).click();
  await page.getByLabel('At most').fill('2');
  const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('button', { name: 'Download', exact: true }).click()]);
  await page.getByText('It has not reached 1 offset').waitFor();
  assert.equal(file.suggestedFilename(), 'cut-incomplete.jsonl');
  assert.deepEqual((await readFile(await file.path(), 'utf8')).split('\n').map((line) => line && JSON.parse(line).value), ['c', 'b', '']);
});

test('a record that is produced again keeps all that was not changed', async (t) => {
  const file = 'syntax = "proto3"; message Placed { string id = 1; } message Cancelled { string id = 1; }';
  const schema = await register('again-value', 'PROTOBUF', file);
  const id = Buffer.from([0, 0, 0, 0, schema, 2, 2]).toString('base64');
  const headers = [{ name: 'null', null: true }, { name: 'empty' }, { name: ' a:b', bytes: '/wA=' }];
  const cases = [
    { record: { key: { text: '' }, value: { text: 'a\r\nb\nc\r' }, headers } },
    { record: { key: { text: 'x\r\ny' }, value: { text: '' } } },
    { record: { key: { bytes: 'AAAAAAAAACo=' }, value: null } },
    { record: { value: { bytes: '' }, headers: [{ name: '__value_schema_id', bytes: id }, { name: 'a', value: 'b' }] } },
    { record: { value: { text: 'a\r\nb' } }, edit: 'a\nc', want: { text: 'a\r\nc' } },
    { record: { value: { schema, message: 'Cancelled', text: '{"id":"7"}' } }, edit: '{"id":"8"}', want: { text: '{"id":"8"}', message: 'Cancelled' } },
  ];
  await fill('again', 7, [...cases.map((c, partition) => ({ ...c.record, partition })),
    { partition: 6, headers: [{ name: 'long', value: 'x'.repeat(70_000) }] }]);
  const page = await open(t, '/topics/again?open=6:0');
  await page.getByText('Long headers are cut').waitFor();
  assert.equal(await page.getByRole('button', { name: 'Produce again…' }).count(), 0, 'offers to copy a header that is cut');
  const stored = async (partition, offset) => (await fetch(`${api}/topics/again/messages/${partition}/${offset}`)).json();
  for (const [partition, { edit, want }] of cases.entries()) {
    await page.goto(`/console/topics/again?open=${partition}:0`);
    await page.getByRole('button', { name: 'Produce again…' }).click();
    const dialog = page.getByRole('dialog');
    if (edit) await dialog.getByRole('textbox', { name: 'Value', exact: true }).fill(edit);
    await dialog.getByRole('button', { name: 'Produce' }).click();
    await page.getByText(`Produced to partition ${partition} at offset 1.`).waitFor();
    const [was, copy] = [await stored(partition, 0), await stored(partition, 1)];
    if (edit) assert.deepEqual([copy.value.text, copy.value.message], [want.text, want.message]);
    else assert.deepEqual([copy.key, copy.value, copy.headers], [was.key, was.value, was.headers]);
  }
});

test('chosen JSON fields are columns, and the URL shows the same to others', async (t) => {
  const long = `{"id":3,"deep":${'['.repeat(200)}1${']'.repeat(200)},"padding":"${'x'.repeat(5000)}","customer":{"city":"Rome"}}`;
  await fill('fields', 1, ['{"id":12345678901234567890,"customer":{"city":"<b>Oslo</b>"},"items":[{"a.b":1},{"a.b":2}]}', 'no JSON', long]);
  const page = await open(t, '/topics/fields');
  await shown(page, 3);
  await page.getByRole('button', { name: 'Columns…' }).click();
  for (const name of ['id', 'customer.city', 'items[1]["a.b"]']) await page.getByRole('checkbox', { name, exact: true }).check();
  assert.equal(await page.getByRole('checkbox', { name: /^deep/ }).count(), 0, 'fields with an overlong path');
  await page.getByRole('button', { name: 'Show columns' }).click();
  await page.waitForURL(/column=/);
  await page.reload();
  await shown(page, 3);
  const cells = await messages(page).evaluateAll((rows) => rows.map((r) => Array.from(r.lastElementChild.children, (c) => c.textContent)));
  assert.deepEqual(cells, [['3', 'unknown', 'unknown'], [], ['12345678901234567890', '<b>Oslo</b>', '2']]);
});

test('a topic has a summary, and is forked as it is now or was at a time', async (t) => {
  await fill('source', 1, ['one', 'two']);
  const page = await open(t, '/topics/source');
  const summary = page.getByRole('group', { name: 'Summary' });
  await summary.getByText(/^2\s*records$/).waitFor();
  await summary.getByRole('link', { name: '7 d retention' }).waitFor();
  const fork = async (name, before) => {
    await page.getByRole('button', { name: 'Fork…' }).click();
    await page.getByLabel('Name of the new topic').fill(name);
    await page.getByLabel('Only records before').fill(before);
    await page.getByRole('button', { name: 'Fork topic' }).click();
    await page.getByRole('heading', { name, exact: true }).waitFor();
  };
  await fork('whole', '');
  await summary.getByText(/^2\s*records$/).waitFor();
  await fork('early', '2001-01-01T00:00');
  await summary.getByText(/^0\s*records$/).waitFor();
});

test('an internal topic is explained', async (t) => {
  const page = await open(t, '/topics/__cluster_metadata');
  await page.getByRole('alert').waitFor();
  await page.getByRole('link', { name: 'Settings' }).waitFor();
});
