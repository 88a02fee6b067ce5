// What several pages draw.
import { html, nothing, render } from './vendor/lit-html.js';

/** A number with separators. Unknown ones, which are negative or missing, are a dash. */
export const count = (n) => (n === undefined || n === null || n < 0 ? '–' : n.toLocaleString('en'));

/** A size in bytes, with a unit of 1024. */
export function bytes(n) {
  if (n === undefined || n === null || n < 0) return '–';
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  let i = 0;
  while (n >= 1024 && i < units.length - 1) {
    n /= 1024;
    i++;
  }
  return `${i && n < 10 ? n.toFixed(1) : Math.round(n)} ${units[i]}`;
}

/** A span of time in its two largest units. */
export function duration(ms) {
  if (ms === undefined || ms === null || ms < 0) return '–';
  if (ms < 1000) return `${Math.round(ms)} ms`;
  const units = [['d', 86400], ['h', 3600], ['min', 60], ['s', 1]];
  let left = Math.round(ms / 1000);
  const parts = [];
  for (const [name, size] of units) {
    if (left >= size && parts.length < 2) parts.push(`${Math.floor(left / size)} ${name}`);
    left %= size;
    if (parts.length && !left) break;
  }
  return parts.join(' ');
}

/** A time in milliseconds since 1970, in the time zone of the browser. */
export function time(ms) {
  if (ms === undefined || ms === null || ms < 0) return '–';
  const t = new Date(ms);
  const two = (n) => String(n).padStart(2, '0');
  return (
    `${t.getFullYear()}-${two(t.getMonth() + 1)}-${two(t.getDate())} ` +
    `${two(t.getHours())}:${two(t.getMinutes())}:${two(t.getSeconds())}.${String(t.getMilliseconds()).padStart(3, '0')}`
  );
}

/** The singular or the plural with its number. */
export const plural = (n, one, many = one + 's') => `${count(n)} ${n === 1 ? one : many}`;

/** Sorted numbers with ranges, such as 0–3, 7. */
export function numbers(sorted) {
  const parts = [];
  for (let i = 0, end; i < sorted.length; i = end + 1) {
    for (end = i; sorted[end + 1] === sorted[end] + 1; ) end++;
    parts.push(end > i ? `${sorted[i]}–${sorted[end]}` : sorted[i]);
  }
  return parts.join(', ');
}

/** A short state. kind is good, warn, bad or quiet. */
export const badge = (text, kind = 'quiet') => html`<span class="badge ${kind}">${text}</span>`;

/** A figure with what it counts, and a link if there is more to see. */
export function figure(value, text, { path, kind = '' } = {}) {
  const content = html`<b class=${kind}>${value}</b><span>${text}</span>`;
  return path ? html`<a class="figure" href="/console${path}">${content}</a>` : html`<div class="figure">${content}</div>`;
}

export const panel = (title, content, actions = nothing) => html`
  <section class="panel">
    <header><h2>${title}</h2><div class="actions">${actions}</div></header>
    ${content}
  </section>`;

export const tabs = (all) => html`<div class="tabs" role="navigation" aria-label="Views">
  ${all.map(([text, path, current]) => html`<a href="/console${path}" aria-current=${current ? 'page' : nothing}>${text}</a>`)}
</div>`;

/** What happened to something, the latest first: a list of [time in milliseconds, text], the oldest first. */
export const events = (all, empty) => html`<div class="panel scroll">
  ${all.length
    ? html`<table class="events"><tbody>${all.toReversed().map(([at, text]) => html`<tr><td class="line quiet">${time(at)}</td><td>${text}</td></tr>`)}</tbody></table>`
    : html`<div class="empty">${empty}</div>`}
</div>`;

/** How many rows a table shows at first, and adds on request. */
const step = 200;

/**
 * A table that can be searched and sorted. Both are in the URL, as find and sort.
 * @param {import('./page.js').Page} page
 * @param {any[]} rows
 * @param {{title: string, value?: (row: any) => any, cell?: (row: any) => any, number?: boolean, rare?: boolean}[]} columns value is
 *   what a column is sorted and searched by, cell what it shows; one of them is enough. A rare column is left out if it is empty in all rows
 * @param {{empty?: any, search?: string, sort?: string, actions?: any}} [options] sort is the title of the first column to sort by, with - before it for the
 *   largest first; search is the placeholder of the search field, without which there is none
 */
export function table(page, rows, columns, { empty = 'Nothing here yet.', search, sort = '', actions = nothing } = {}) {
  const find = search ? page.query('find').toLowerCase() : '';
  const order = page.query('sort', sort);
  columns = columns.filter((c) => !c.rare || rows.some((r) => c.value(r) !== ''));
  const by = columns.find((c) => c.value && c.title === order.replace(/^-/, ''));
  let shown = find ? rows.filter((r) => columns.some((c) => c.value && String(c.value(r)).toLowerCase().includes(find))) : rows;
  if (by) shown = shown.toSorted((a, b) => compare(by.value(a), by.value(b)) * (order.startsWith('-') ? -1 : 1));
  const limit = Number(page.query('rows')) || step;
  const turn = (c) => page.show({ sort: order === c.title || (order !== '-' + c.title && c.number) ? '-' + c.title : c.title });
  return html`
    ${search
      ? html`<div class="bar">
          <input type="search" placeholder=${search} aria-label=${search} .value=${page.query('find')} @input=${(e) => page.show({ find: e.target.value, rows: '' })}>
          ${find ? html`<span class="quiet">${count(shown.length)} of ${count(rows.length)}</span>` : nothing}
          ${actions}
        </div>`
      : nothing}
    <div class="panel scroll">
      ${shown.length
        ? html`<table>
            <thead><tr>${columns.map((c) => html`<th class=${c.number ? 'number' : ''} aria-sort=${by === c ? (order.startsWith('-') ? 'descending' : 'ascending') : nothing}>
              ${c.value ? html`<button @click=${() => turn(c)}>${c.title}</button>` : c.title}</th>`)}</tr></thead>
            <tbody>${shown.slice(0, limit).map((r) => html`<tr>${columns.map((c) => html`<td class=${c.number ? 'number' : ''}>${(c.cell ?? c.value)(r)}</td>`)}</tr>`)}</tbody>
          </table>`
        : html`<div class="empty">${find ? `Nothing contains “${page.query('find')}”.` : empty}</div>`}
    </div>
    ${shown.length > limit ? html`<button @click=${() => page.show({ rows: limit + 5 * step })}>Show more of ${count(shown.length)}</button>` : nothing}`;
}

const compare = (a, b) => (typeof a === 'number' && typeof b === 'number' ? a - b : String(a).localeCompare(String(b), 'en', { numeric: true }));

/**
 * Opens a dialog, and returns the value of the button that closes it, "" for Escape. Buttons are in the template; the first one is the
 * default of the Enter key.
 */
export function dialog(content, opened = () => {}) {
  const host = document.createElement('dialog');
  document.body.append(host);
  const draw = (what) => render(html`<form method="dialog">${what}</form>`, host);
  draw(content);
  host.showModal();
  opened(host, draw);
  return new Promise((resolve) => {
    host.addEventListener('close', () => {
      resolve(host.returnValue);
      host.remove();
    });
  });
}

/**
 * Asks before a change, carries it out, and says what happened. A failure stays in the dialog, which can be tried again.
 * @param {{title: string, text: any, button: string, danger?: boolean, act: (form: FormData) => Promise<string | void>}} change text may have form
 *   fields; act returns what to report, and its failure may have a further field
 * @returns {Promise<boolean>} whether the change was made
 */
export async function confirm({ title, text, button, danger = false, act }) {
  let done = false;
  await dialog(nothing, (host, draw) => {
    const show = (failure, busy) =>
      draw(html`
        <h2>${title}</h2>
        <div>${text}</div>
        ${failure ? html`<div class="notice bad" role="alert">${failure.message}</div>` : nothing}
        ${failure?.field ?? nothing}
        <div class="actions">
          <button type="button" ?disabled=${busy} @click=${() => host.close('')}>Cancel</button>
          <button class=${danger ? 'danger' : 'main'} ?disabled=${busy}>${busy ? 'Working…' : button}</button>
        </div>`);
    show();
    (host.querySelector('input, select, textarea') ?? host.querySelector(danger ? 'button' : 'button.main')).focus();
    host.querySelector('form').addEventListener('submit', async (e) => {
      e.preventDefault();
      const form = new FormData(e.target);
      show(undefined, true);
      try {
        const report = await act(form);
        done = true;
        host.close('done');
        if (report) toast(report);
      } catch (failure) {
        show(failure);
      }
    });
  });
  return done;
}

/** Shows a short message for some seconds. */
export function toast(text, kind = 'good') {
  let host = document.getElementById('toasts');
  if (!host) {
    host = document.createElement('div');
    host.id = 'toasts';
    host.setAttribute('role', 'status');
    document.documentElement.append(host);
  }
  const one = document.createElement('div');
  one.className = `notice ${kind}`;
  one.textContent = text;
  host.append(one);
  setTimeout(() => one.remove(), 6000);
}

/** Puts a text on the clipboard, and reports that with the text done. */
export async function copy(text, done) {
  try {
    await navigator.clipboard.writeText(text);
    toast(done);
  } catch { // browsers allow it only over HTTPS, and on the same machine
    toast('This browser does not let the page copy. Select the text instead.', 'warn');
  }
}
