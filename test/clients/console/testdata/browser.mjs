// Opens pages of the console in Chromium.
import { createRequire } from 'node:module';
import { after } from 'node:test';
import { setTimeout } from 'node:timers/promises';

const { chromium } = createRequire(process.env.NODE_PATH + '/')('playwright-core');

/** The address of the node that serves the console. */
export const node = process.env.CONSOLE;

// Without a graphics card, Chromium would emulate one.
const browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args: ['--disable-gpu', '--disable-software-rasterizer'] });
after(() => browser.close());

/**
 * Opens a page of the console. Errors in its scripts, and anything that the security policy stops, fail the test.
 * @param {import('node:test').TestContext} t
 * @param {string} path below /console
 */
export async function open(t, path, options = {}) {
  const context = await browser.newContext({ baseURL: node, ignoreHTTPSErrors: true, ...options });
  context.setDefaultTimeout(120_000); // the machine may be busy
  const page = await context.newPage();
  const errors = [];
  page.on('pageerror', (e) => errors.push(e.stack));
  page.on('console', (m) => m.type() === 'error' && /policy|TrustedHTML/i.test(m.text()) && errors.push(m.text()));
  t.after(async () => {
    await context.close();
    if (errors.length) throw new Error(`the page reported:\n${errors.join('\n')}`);
  });
  await page.goto('/console' + path);
  return page;
}

/** Publishes a record as a program would, and creates its topic. */
export async function publish(topic, value, query = '') {
  const answer = await fetch(`${node}/events/${topic}${query}`, {
    method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(value),
  });
  if (!answer.ok) throw new Error(`publishing to ${topic}: ${answer.status} ${await answer.text()}`);
  return answer.json();
}

const type = { 'Content-Type': 'application/vnd.kafka.v2+json', Accept: 'application/vnd.kafka.json.v2+json' };

/** Sends a request of a consumer, and repeats it while the coordinator of the group is being elected. */
export async function ask(method, url, body, tries = 300) {
  const answer = await fetch(url, { method, headers: type, body: body && JSON.stringify(body) });
  const text = await answer.text();
  if (answer.status === 503 && tries > 1) return setTimeout(200).then(() => ask(method, url, body, tries - 1));
  if (!answer.ok) throw new Error(`${method} ${url}: ${answer.status} ${text}`);
  return text && JSON.parse(text);
}
