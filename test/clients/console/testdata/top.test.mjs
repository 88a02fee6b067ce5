import { request } from 'node:http';
import { test } from 'node:test';
import { node, open, publish } from './browser.mjs';

test('a client that connects for each record is listed and named, as text', async (t) => {
  await publish('clicks', 1);
  const headers = { 'Content-Type': 'application/json', 'User-Agent': '<i>shop/1.2' };
  const send = () => request(`${node}/events/clicks`, { method: 'POST', headers, agent: false }, (r) => r.resume()).on('error', () => {}).end('1');
  const sending = setInterval(send, 100);
  t.after(() => clearInterval(sending));
  const page = await open(t, '/top');
  await page.getByRole('row', { name: /<i>shop\/1.2 ANONYMOUS · 127/ }).waitFor();
  await page.locator('.notice.warn').getByText(/<i>shop\/1.2 .* opens a connection for each record/).waitFor({ timeout: 120_000 });
  await page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name: 'Partitions' }).click();
  await page.getByRole('link', { name: 'clicks' }).first().waitFor();
});
