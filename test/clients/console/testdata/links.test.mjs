import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ask, node, open } from './browser.mjs';

// The test in Go has started another cluster.
const { SOURCE_HTTP: source, SOURCE_KAFKA: bootstrap } = process.env;

async function post(url, body) {
  const answer = await fetch(url, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) });
  assert.ok(answer.ok, `${url}: got ${answer.status} ${await answer.text()}, want success`);
}

test('a link appears with its lag, marks its copies, and warns when the source takes writes after a failover', async (t) => {
  const page = await open(t, '/');
  await page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: 'Links' }).click();
  await page.getByText('troupe link create NAME --from').waitFor();
  await post(`${source}/events/orders`, {});
  await ask('POST', `${node}/admin/links/dr/create`, { settings: { bootstrap } });
  await page.getByRole('group', { name: 'From the source to this cluster' }).getByText(bootstrap).waitFor();
  await page.getByRole('row', { name: /orders following \d+ 0 \d+ m?s/ }).getByRole('link').click();
  const notice = page.getByRole('status').filter({ hasText: 'This topic is a read-only copy' });
  await notice.waitFor();
  assert.equal(await page.getByRole('button', { name: 'Produce record' }).count(), 0);
  await notice.getByRole('link', { name: 'dr' }).click();
  await page.getByRole('heading', { name: 'dr', exact: true }).waitFor();
  await ask('POST', `${node}/admin/links/dr/failover`, {});
  await page.getByText('The source is reachable.').waitFor();
  await post(`${source}/events/orders`, {});
  await page.getByRole('alert').getByText('The source takes writes').waitFor();
  await page.getByRole('row', { name: /orders failed over .*takes writes, and has \d+ offsets? more/ }).getByRole('link').click();
  await page.getByRole('group', { name: 'Summary' }).getByText(/^\d+ × \d+$/).waitFor();
  assert.equal(await notice.count(), 0);
});

test('texts of the source stay text, and 10,000 topics are drawn in parts and can be searched', async (t) => {
  const markup = '<img src=x class=injected>';
  const topics = Array.from({ length: 10_000 }, (_, i) => ({ topic: `t${i}`, state: 'following', partitions: 1, lag_records: i, lag_seconds: 1 }));
  topics[0] = { topic: markup, state: 'failed', partitions: 0, lag_records: null, lag_seconds: null, failure: `lost ${markup}` };
  const json = {
    name: 'big', state: 'failed', source: markup, source_cluster: markup, cluster: 'c', topics, topic_count: topics.length, failed: 1,
    lag_records: 5, lag_seconds: 1, problems: [`denied ${markup}`], problem_count: 3,
    forks: [{ topic: 't1', fork: 't1-unreplicated', from: [4, 7] }], fork_count: 1,
  };
  const page = await open(t, '/links/big');
  await page.getByRole('alert').getByText('this cluster has no link "big"').waitFor();
  await page.route('**/api/links/big', (route) => route.fulfill({ json }));
  await page.reload();
  for (const text of [`lost ${markup}`, `denied ${markup}`, 'and 2 more', '1 topic has failed', 'from partition:offset 0:4 1:7']) {
    await page.getByText(text).waitFor();
  }
  assert.equal(await page.locator('.injected').count(), 0);
  assert.equal(await page.locator('tbody').first().locator('tr').count(), 200);
  await page.getByLabel('Search topics').fill('t9999');
  await page.getByRole('row', { name: /t9999 following 1 9,999 1 s/ }).waitFor();
});
