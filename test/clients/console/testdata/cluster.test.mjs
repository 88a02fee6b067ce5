import assert from 'node:assert/strict';
import { test } from 'node:test';
import { node, open, publish } from './browser.mjs';

// allIsWell waits until the page warns of nothing, or only of the space on this machine's disk, which the test can't choose.
function allIsWell(page) {
  const onlyDisk = page.getByRole('status').filter({ hasText: /^(\s*Node \d+ has only [\d.,]+\s\w+ of disk space left\.)+\s*$/ });
  return page.getByText('All partitions have a leader and a full ISR.').or(onlyDisk).waitFor();
}

test('the root of the node leads to the console', async () => {
  const answer = await fetch(node + '/');
  assert.equal(answer.url, node + '/console/');
});

test('without topics, the first page shows how to connect a client', async (t) => {
  const page = await open(t, '/');
  const command = await page.getByRole('region', { name: 'Command line' }).innerText();
  assert.ok(command.includes(`troupe produce greetings --bootstrap ${process.env.KAFKA}`), `got ${command}, want ${process.env.KAFKA} first`);
});

test('the examples quote their addresses, and choose PLAIN where troupe would not', async (t) => {
  const page = await open(t, '/connect');
  const kafka = [{ name: 'CLIENT', bootstrap: ['[::1]:9092'], protocol: 'SASL_PLAINTEXT', mechanisms: ['PLAIN'] }];
  await page.route('**/api/connect', (route) => route.fulfill({ json: { kafka } }));
  await page.reload();
  await page.getByText("troupe produce greetings --bootstrap '[::1]:9092' --client-config client.properties").waitFor();
});

test('what is not known is no zero, and a failed check is not green', async (t) => {
  await publish('orders', { id: 1 });
  const page = await open(t, '/');
  await page.getByRole('img', { name: /^produced: \d/ }).waitFor();
  await page.route(/api\/(throughput|attention)$/, (route) => route.abort());
  await page.reload();
  await page.getByText('The throughput is unknown').waitFor();
  await page.getByText(/^–\s*produced$/).waitFor();
  await page.getByRole('status').getByText('could not be checked').waitFor();
  assert.equal(await page.getByText('All partitions have a leader').count(), 0, 'notices that all is well');
});

test('the first page shows the nodes and says that all is well', async (t) => {
  await publish('orders', { id: 1 });
  const page = await open(t, '/');
  await allIsWell(page);
  assert.equal(await page.getByRole('row').count(), 1 + 3, 'rows of the table of nodes');
  await page.getByText('controller', { exact: true }).waitFor();
});

test('the first page names what depends on a rack', async (t) => {
  const page = await open(t, '/');
  const cluster = await (await page.request.get(node + '/console/api/cluster')).json();
  await page.route('**/api/cluster', (route) => route.fulfill({ json: { ...cluster, rack_risks: [{ rack: '<b>a', topics: ['orders'], metadata: true }] } }));
  await page.reload();
  await page.getByText('Without rack <b>a, no majority of replicas would be left for the metadata log and 1 topic (orders).').waitFor();
});

test('the first page shows a fault with its remedy, as text', async (t) => {
  const page = await open(t, '/');
  const cluster = await (await page.request.get(node + '/console/api/cluster')).json();
  const faults = [{ cause: 'offline_disk', severity: 'problem', node: 2, text: 'node 2: <b>a is offline', remedy: 'run `troupe log verify`' }];
  await page.route('**/api/cluster', (route) => route.fulfill({ json: { ...cluster, faults } }));
  await page.reload();
  await page.getByText('Node 2: <b>a is offline. Run troupe log verify.').waitFor();
  await page.getByRole('cell', { name: 'offline disk' }).waitFor();
});

test('the question mark shows the keys', async (t) => {
  const page = await open(t, '/');
  await page.getByRole('heading', { name: 'Nodes' }).waitFor();
  await page.keyboard.press('?');
  await page.getByRole('dialog').getByText('Search this page').waitFor();
});

test('a URL without a page says so', async (t) => {
  const page = await open(t, '/nowhere');
  await page.getByRole('heading', { name: 'Page not found' }).waitFor();
});

test('a node is drained, and leads again afterwards', async (t) => {
  await publish('shipments', { id: 1 });
  const page = await open(t, '/');
  await page.getByRole('button', { name: 'Change node 3' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByRole('radio', { name: /^Drain/ }).check();
  await dialog.getByRole('button', { name: 'Change node' }).click();
  await page.getByText('Node 3 is drained: it leads no partitions, and can be stopped without an effect on clients.').waitFor();

  await page.getByRole('button', { name: 'Change node 3' }).click();
  await dialog.getByRole('radio', { name: /^Let it lead again/ }).check();
  await dialog.getByRole('button', { name: 'Change node' }).click();
  await allIsWell(page);
});

test('balancing and electing leaders ask first', async (t) => {
  const page = await open(t, '/');
  const dialog = page.getByRole('dialog');
  await page.getByRole('button', { name: 'Balance' }).click();
  await dialog.getByText('Partitions stay available.').waitFor();
  await page.keyboard.press('Escape');
  await dialog.waitFor({ state: 'detached' });
  await page.getByRole('button', { name: 'Balance' }).click();
  await dialog.getByRole('button', { name: 'Balance now' }).click();
  await page.getByText(/The cluster is balanced|being moved/).waitFor();
  await page.getByRole('button', { name: 'Elect preferred leaders' }).click();
  await dialog.getByRole('button', { name: 'Elect leaders' }).click();
  await page.getByText(/changed the leader|led by their preferred node/).waitFor();
});

test('a broker config is set for all nodes, overridden for one, and reset', async (t) => {
  const page = await open(t, '/configs?node=2&find=metrics.max.series');
  const dialog = page.getByRole('dialog');
  const config = page.getByRole('listitem', { name: 'metrics.max.series' });
  const change = async (value, node) => {
    await dialog.getByLabel('Value', { exact: true }).fill(value);
    await dialog.getByRole('combobox').selectOption(node);
    await dialog.getByRole('button', { name: 'Change' }).click();
  };
  await config.getByRole('button', { name: 'Change' }).click();
  await change('<b>many', '');
  await dialog.getByRole('alert').getByText('<b>many').waitFor();
  await change('500', '');
  await config.getByText('otherwise 2000, the default').waitFor();
  await config.getByRole('button', { name: 'Change' }).click();
  await change('700', '2');
  await config.getByText('otherwise 500, set for the cluster').waitFor();
  await page.getByRole('combobox', { name: 'Node' }).selectOption('1');
  await config.getByText('500', { exact: true }).waitFor();
  await config.getByRole('button', { name: 'Reset' }).click();
  await dialog.getByRole('button', { name: 'Reset' }).click();
  await config.getByText('2000', { exact: true }).waitFor();
});

test('a partition is reassigned, and a move that has ended cannot be cancelled', async (t) => {
  await publish('moved', { id: 1 });
  const page = await open(t, '/topics/moved/partitions');
  const dialog = page.getByRole('dialog');
  await page.getByRole('button', { name: 'Reassign partition 0' }).click();
  for (const [nodes, outcome] of [['9', dialog.getByRole('alert').getByText('reassigning partition 0')], ['3, 1', page.getByText(/^\d+ × 2$/)]]) {
    await dialog.getByLabel('Nodes').fill(nodes);
    await dialog.getByRole('button', { name: 'Reassign' }).click();
    await dialog.getByRole('checkbox', { name: 'Lower the replication factor' }).check();
    await dialog.getByRole('button', { name: 'Reassign' }).click();
    await outcome.waitFor();
  }
  await page.getByRole('link', { name: 'Reassignments' }).click();
  await page.getByText('No reassignment is in progress.').waitFor();
  // A real move ends too soon to be seen.
  const moves = [{ topic: 'moved', partition: 0, adding: [2], removing: null, copied: 1, size: 2 }];
  await page.route('**/api/cluster', (route) => route.fulfill({ json: { moves } }));
  await page.getByRole('button', { name: 'Cancel moved-0' }).click();
  await dialog.getByRole('button', { name: 'Keep the old replicas' }).click();
  await dialog.getByRole('alert').getByText('cancelling the reassignment of partition 0 of moved').waitFor();
});
