import { test } from 'node:test';
import { open } from './browser.mjs';

test('a share group shows its dead letters, and sends them back once', async (t) => {
  const page = await open(t, '/groups');
  await page.getByRole('row', { name: 'share' }).getByRole('link', { name: '<mailer>' }).click();
  await page.getByRole('link', { name: '3 dead-lettered in all' }).waitFor();
  for (const report of ['3 records sent back.', 'There are no dead letters that were not sent back before.']) {
    await page.getByRole('button', { name: 'Send dead letters back' }).click();
    await page.getByRole('button', { name: 'Send back' }).click();
    await page.getByText(report).waitFor();
  }
  await page.getByRole('row', { name: /jobs 2 0 1 0 0 1/ }).waitFor();
});
