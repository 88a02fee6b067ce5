// What several pages draw.
import { html, nothing } from './vendor/lit-html.js';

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

/** The time that a timeField has, in milliseconds since 1970, or NaN. The browser applies the offset that its zone has on that day. */
export const timeOf = (text) => Date.parse(text);

/** The opposite of timeOf, to the second. */
export const timeText = (ms) => time(ms).slice(0, 19).replace(' ', 'T');

/** The browser's time zone. Where it knows none, it shows times in UTC. */
export const zoneName = Intl.DateTimeFormat().resolvedOptions().timeZone?.replace('Etc/Unknown', 'UTC') ?? 'UTC';

/** The browser's time zone, with its offset at a time, such as "Europe/Berlin, UTC+01:00". */
export function zone(ms = Date.now()) {
  const format = new Intl.DateTimeFormat('en', { timeZoneName: 'longOffset' });
  const offset = format.formatToParts(ms).find((p) => p.type === 'timeZoneName').value.replace('GMT', 'UTC');
  return zoneName === 'UTC' ? zoneName : `${zoneName}, ${offset}`;
}

/**
 * A field for a time, which names its zone. Give it the same first value in every drawing: to set a value ends what is being typed.
 * @param {{name: string, label: string, first?: string, required?: boolean}} field
 */
export function timeField({ name, label, first = '', required = false }) {
  const zoneAt = (text) => zone(timeOf(text) || undefined);
  return html`<span class="bar"><input type="datetime-local" step="1" max="9999-12-31T23:59:59" name=${name} aria-label=${label}
      value=${first} ?required=${required} @input=${(e) => (e.target.nextElementSibling.textContent = zoneAt(e.target.value))}>
    <small class="quiet" .textContent=${zoneAt(first)}></small></span>`;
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
