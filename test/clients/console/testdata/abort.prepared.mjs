import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from './browser.mjs';

// A request to NEXT has the producer "mover" commit its transaction, and begin another one.

test('an abort does not hit the transaction after the one that was shown', async (t) => {
  const page = await open(t, '/transactions/mover');
  const dialog = page.getByRole('dialog');
  const next = async () => assert.equal(await (await fetch(process.env.NEXT)).text(), '', 'the error of the producer');
  await page.getByRole('button', { name: 'Abort' }).click();
  await next();
  await dialog.getByRole('button', { name: 'Abort transaction' }).click();
  await dialog.getByRole('alert').getByText('has ended meanwhile: nothing was changed').waitFor();
  await next();
  await page.reload();
  await page.getByRole('button', { name: 'Abort' }).click();
  await dialog.getByRole('button', { name: 'Abort transaction' }).click();
  await page.getByText('The transaction of mover was aborted.').waitFor();
});
