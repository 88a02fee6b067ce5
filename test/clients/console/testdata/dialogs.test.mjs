import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ask, node, open } from './browser.mjs';

const api = (path, body, method = body ? 'POST' : 'GET') => ask(method, `${node}/console/api/${path}`, body);
const berlin = { timezoneId: 'Europe/Berlin', locale: 'en-US' };

/** Creates a topic with a number of records in each partition. */
async function create(topic, ...records) {
  await api('topics', { name: topic, partitions: records.length });
  for (const [partition, n] of records.entries()) for (let i = 0; i < n; i++) await add(topic, partition);
}

const add = (topic, partition) => api(`topics/${topic}/messages`, { partition, value: { text: 'x' } });

/** Returns the end offset and the number of records of each partition that has some. */
const left = async (topic) => (await api(`topics/${topic}/cuts?before=end`))
  .map(({ partition, before, records }) => ({ partition, before, records }));

/** Holds back the requests to a URL until the result is called, and then has them fail. */
async function hold(page, url) {
  let resolve;
  const promise = new Promise((release) => (resolve = release));
  await page.route(url, async (route) => {
    if (route.request().method() === 'GET') return route.continue();
    await promise;
    await route.fulfill({ status: 409, json: { error: 'It has failed late.' } });
  });
  return resolve;
}

test('a duration or a size has a unit, and is shown in words before it is saved', async (t) => {
  await create('timed', 1);
  const page = await open(t, '/topics/timed/settings');
  const dialog = page.getByRole('dialog');
  await page.getByRole('button', { name: 'Change retention.ms', exact: true }).click();
  await dialog.getByText('= 7 d').waitFor();
  await page.keyboard.type('7'); // it replaces the prefilled value
  await dialog.getByText('= 7 ms').waitFor();
  await page.keyboard.type('x');
  await dialog.getByText('want milliseconds, or a duration').waitFor();
  await dialog.getByLabel('Value').fill('2d');
  await dialog.getByText('= 2 d').waitFor();
  await page.keyboard.press('Enter');
  await page.getByText('172800000 = 2 d').waitFor();
  await page.getByRole('button', { name: 'Change retention.bytes', exact: true }).click();
  await page.keyboard.type('1GiB');
  await page.keyboard.press('Enter');
  await page.getByText('1073741824 = 1.0 GiB').waitFor();
});

test('a new topic and the broker configs take units, and a shorter default is confirmed', async (t) => {
  await create('inheriting', 1);
  const page = await open(t, '/topics');
  const dialog = page.getByRole('dialog');
  await page.getByRole('button', { name: 'Create topic' }).click();
  await page.keyboard.type('sized');
  await dialog.getByLabel('Other settings').fill('retention.ms=3w');
  await dialog.getByRole('button', { name: 'Create topic' }).click();
  await page.getByRole('group', { name: 'Summary' }).getByText('21 d').waitFor();
  await page.goto('/console/configs');
  await page.getByRole('button', { name: 'Change log.retention.ms', exact: true }).click();
  await page.keyboard.type('7s');
  await page.keyboard.press('Enter');
  await dialog.getByRole('alert').getByText('1 record of inheriting by age').waitFor();
  await dialog.getByRole('checkbox', { name: 'Delete these records', checked: false }).waitFor();
});

test('records are deleted before an offset, after their number was confirmed', async (t) => {
  await create('trimmed', 5, 5);
  const page = await open(t, '/topics/trimmed/partitions');
  const dialog = page.getByRole('dialog');
  const submit = () => dialog.getByRole('button', { name: 'Delete records' }).click();
  await page.getByRole('button', { name: 'Delete records…' }).click();
  await dialog.getByRole('spinbutton', { name: 'Offset' }).fill('9');
  await submit();
  await dialog.getByText('Each partition has offsets of its own').waitFor();
  await dialog.getByRole('spinbutton', { name: 'Partition' }).fill('1');
  await submit();
  await dialog.getByText('want at most 5, the end of the log').waitFor();
  await dialog.getByRole('spinbutton', { name: 'Offset' }).fill('4');
  await submit();
  await dialog.getByLabel('Delete these records').check();
  await dialog.getByRole('spinbutton', { name: 'Offset' }).fill('3'); // the tick was for another offset
  await submit();
  await dialog.getByText('This deletes 3 records before offset 3 in partition 1 of trimmed.').waitFor();
  await submit();
  await dialog.getByRole('checkbox', { checked: false }).check();
  await submit();
  await page.getByText('Deleted 3 records of trimmed.').waitFor();
  assert.deepEqual(await left('trimmed'),
    [{ partition: 0, before: 5, records: 5 }, { partition: 1, before: 5, records: 2 }], 'the records that are left');
});

test('records are deleted before a time in the named zone, and those that arrive after the count stay', async (t) => {
  await create('dated', 2, 1);
  const page = await open(t, '/topics/dated/partitions', berlin);
  const dialog = page.getByRole('dialog');
  const submit = () => dialog.getByRole('button', { name: 'Delete records' }).click();
  await page.getByRole('button', { name: 'Delete records…' }).click();
  await dialog.getByLabel('Time', { exact: true }).fill('2020-01-01T12:00');
  await dialog.getByText('Europe/Berlin, UTC+01:00').waitFor();
  await Promise.all([page.waitForRequest((q) => q.url().includes(`at=${Date.parse('2020-01-01T11:00Z')}`)), submit()]);
  await dialog.getByText('There are no records to delete before 2020-01-01 12:00').waitFor();
  await dialog.getByLabel('Time', { exact: true }).fill('2090-07-01T12:00');
  await submit();
  await dialog.getByText('This deletes 3 records before 2090-07-01 12:00 (Europe/Berlin, UTC+02:00) in 2 partitions').waitFor();
  await add('dated', 0);
  await dialog.getByLabel('Delete these records').check();
  await submit();
  await page.getByText('Deleted 3 records of dated.').waitFor();
  assert.deepEqual(await left('dated'), [{ partition: 0, before: 3, records: 1 }], 'the records that are left');
});

test('a count of records does not delete those of a new topic with the same name', async (t) => {
  await create('renewed', 1);
  const page = await open(t, '/topics/renewed/partitions');
  const dialog = page.getByRole('dialog');
  const submit = () => dialog.getByRole('button', { name: 'Delete records' }).click();
  await page.getByRole('button', { name: 'Delete records…' }).click();
  await dialog.getByLabel('All that are there now').check();
  await submit();
  await dialog.getByLabel('Delete these records').check();
  await api('topics/renewed', undefined, 'DELETE');
  await create('renewed', 2);
  await submit();
  await page.getByText(/deleted and created again|Deleted 1 record/).waitFor();
  assert.deepEqual(await left('renewed'), [{ partition: 0, before: 2, records: 2 }], 'the records that are left');
});

test('a reset rejects an offset that no partition has, and names the partitions that lack it', async (t) => {
  await create('uneven', 5, 2);
  await api('groups/uneven/offsets', { offsets: [{ topic: 'uneven', partition: 0, offset: 1 }] });
  const page = await open(t, '/groups/uneven/reset');
  await page.getByRole('spinbutton', { name: 'Offset' }).fill('99');
  await page.getByRole('alert').getByText('there is no offset 99').waitFor();
  assert.equal(await page.getByRole('button', { name: /^Reset/ }).isDisabled(), true, 'the button is disabled');
  await page.getByRole('spinbutton', { name: 'Offset' }).fill('4');
  await page.getByText('That offset is not in 1 partition, where the nearest one is taken.').waitFor();
  await page.getByRole('row', { name: /uneven 1 none 2, the end/ }).waitFor();
  (await hold(page, '**/groups/uneven/offsets'))();
  await page.getByRole('button', { name: 'Reset 2 partitions' }).click();
  await page.getByRole('alert').getByText('It has failed late.').waitFor();
});

test('a reset shows all partitions as chosen after a change of the topic', async (t) => {
  const topics = ['left', 'right'];
  for (const topic of topics) await create(topic, 1, 1);
  await api('groups/both/offsets', { offsets: topics.flatMap((topic) => [0, 1].map((partition) => ({ topic, partition, offset: 1 }))) });
  const page = await open(t, '/groups/both/reset?topic=left');
  await page.getByLabel('Partition').selectOption('1');
  await page.getByRole('button', { name: 'Reset 1 partition' }).waitFor();
  await page.getByLabel('Topic').selectOption('right');
  await page.getByRole('button', { name: 'Reset 2 partitions' }).waitFor();
  assert.equal(await page.getByLabel('Partition').inputValue(), '');
});

test('a time is typed through refreshes, and its zone is named', async (t) => {
  await create('rewound', 1);
  await api('groups/rewound/offsets', { offsets: [{ topic: 'rewound', partition: 0, offset: 1 }] });
  const page = await open(t, '/groups/rewound/reset?to=time&time=2021-01-02T03:04:05', berlin);
  const field = page.getByLabel('Time', { exact: true });
  await field.focus();
  await page.keyboard.press('Backspace'); // without a month, the field has no value
  await page.waitForResponse('**/api/groups/rewound');
  await page.waitForResponse('**/api/groups/rewound');
  await page.keyboard.type('07142020');
  assert.equal(await field.inputValue(), '2020-07-14T03:04:05');
  await page.getByText('Europe/Berlin, UTC+02:00').waitFor();
  await page.getByText('The group reads 1 record again.').waitFor();
});

test('the number of partitions is the one that was typed', async (t) => {
  await create('widened', 0, 0);
  const page = await open(t, '/topics/widened/partitions');
  await page.getByRole('button', { name: 'Add partitions' }).click();
  await page.keyboard.type('4');
  await page.keyboard.press('Enter');
  await page.getByText(/widened has \d+ partitions/).waitFor();
  await page.getByText('widened has 4 partitions.').waitFor();
});

test('Escape during a request does not hide its failure', async (t) => {
  const page = await open(t, '/topics');
  const dialog = page.getByRole('dialog');
  const fail = await hold(page, '**/api/topics');
  await page.getByRole('button', { name: 'Create topic' }).click();
  await page.keyboard.type('escaped');
  await page.keyboard.press('Enter');
  await dialog.getByText('Working…').waitFor();
  const name = dialog.getByRole('textbox', { name: /^Name/ });
  assert.equal(await name.isDisabled(), true, 'the fields are locked');
  await page.keyboard.press('Escape');
  assert.equal(await dialog.isVisible(), true, 'the dialog is open after Escape');
  // Browsers do this at a second Escape. Here they would not, as they take each of Playwright's looks for an action of the user.
  await dialog.evaluate((host) => host.close());
  fail();
  await dialog.getByRole('alert').getByText('It has failed late.').waitFor();
  assert.equal(await name.inputValue(), 'escaped');
  await page.keyboard.press('Escape');
  await page.locator('dialog').waitFor({ state: 'detached' });
});

test('a record is produced in the formats that the list is read in', async (t) => {
  await create('encoded', 0);
  const page = await open(t, '/topics/encoded?key_format=long&value_format=hex');
  const dialog = page.getByRole('dialog');
  const produce = async (key) => {
    await dialog.getByRole('textbox', { name: /^Key/ }).fill(key);
    await dialog.getByRole('button', { name: 'Produce' }).click();
  };
  const stored = async (offset) => {
    await page.getByText(`Produced to partition 0 at offset ${offset}.`).waitFor();
    const { key, value } = await api(`topics/encoded/messages/0/${offset}?key_format=hex&value_format=hex`);
    return [key, value].map((data) => Buffer.from(data.bytes, 'base64').toString('hex'));
  };
  await page.getByRole('button', { name: 'Produce record' }).click();
  await dialog.getByRole('textbox', { name: 'Value', exact: true }).fill('00 ff');
  await produce('ann');
  await dialog.getByText('The key: got "ann", want a value of the format long').waitFor();
  await produce('42');
  assert.deepEqual(await stored(0), ['000000000000002a', '00ff']);
  await page.goto('/console/topics/encoded?key_format=long&value_format=hex&open=0:0');
  await page.getByRole('button', { name: 'Produce again…' }).click();
  await produce('43');
  assert.deepEqual(await stored(1), ['000000000000002b', '00ff']);
});

test('a quota of 0.1 MiB per second is saved, and shown like that again', async (t) => {
  const page = await open(t, '/access/quotas');
  await page.getByRole('button', { name: 'New quota…' }).click();
  await page.keyboard.type('slow');
  await page.keyboard.press('Enter');
  await page.getByLabel('Producing, MiB per second').fill('0.1');
  await page.keyboard.press('Enter');
  await page.getByRole('row', { name: /user slow 102 KiB/ }).getByRole('button', { name: 'Change…' }).click();
  assert.equal(await page.getByLabel('Producing, MiB per second').inputValue(), '0.1');
  await page.keyboard.press('Enter');
  await page.getByText('Nothing was changed.').waitFor();
});

test('a new user cannot have a name that means something else', async (t) => {
  const page = await open(t, '/access');
  await page.getByRole('button', { name: 'New user…' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Password').fill('secret');
  for (const [name, why] of [['*', 'stands for all users'], ['ANONYMOUS', 'have not logged in'], ['ann ', 'remove the space']]) {
    await dialog.getByLabel('Name').fill(name);
    await dialog.getByRole('button', { name: 'Create' }).click();
    await dialog.getByRole('alert').getByText(why).waitFor();
  }
});

test("the browser's Back closes a dialog with its page", async (t) => {
  const page = await open(t, '/topics');
  await page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: 'Access' }).click();
  await page.getByRole('button', { name: 'New user…' }).click();
  await page.getByRole('dialog').waitFor();
  await page.goBack();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
});
