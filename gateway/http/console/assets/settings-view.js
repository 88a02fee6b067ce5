// The list of the configs of a topic or a node.
import { html, nothing } from './vendor/lit-html.js';
import { api } from './api.js';
import { badge, bytes, count, duration, plural, toast } from './ui.js';

/**
 * The page's change(setting) and reset(setting) handle the buttons.
 * @param {{usual: string[], isSet: (s: any) => boolean, onlySet: string, noneSet: string, instead?: (s: any) => any}} options usual are
 *   listed first; isSet is the filter with the label onlySet; instead may return what replaces the buttons of a setting
 */
export function settingsView(page, settings, { usual, isSet, onlySet, noneSet, instead }) {
  const find = page.query('find').toLowerCase();
  const own = page.query('own') !== '';
  const fits = settings.filter((s) => (!own || isSet(s)) && `${s.name} ${s.text}`.toLowerCase().includes(find));
  // Those that only exist so that Kafka's tools work would hide the others.
  const idle = fits.filter((s) => !isSet(s) && s.text.includes('has no effect here'));
  const common = usual.flatMap((name) => fits.filter((s) => s.name === name && !idle.includes(s)));
  const others = fits.filter((s) => !idle.includes(s) && !common.includes(s)).toSorted((a, b) => isSet(b) - isSet(a));
  const list = (title, all) => (all.length ? html`<h2>${title}</h2><div class="panel settings" role="list">${all.map((s) => setting(page, s, instead?.(s)))}</div>` : nothing);
  return html`
    <div class="bar">
      <input type="search" placeholder="Search settings" aria-label="Search settings" .value=${page.query('find')}
        @input=${(e) => page.show({ find: e.target.value })}>
      <label class="check"><input type="checkbox" .checked=${own} @change=${(e) => page.show({ own: e.target.checked ? 'yes' : '' })}>
        ${onlySet}</label>
    </div>
    ${list('Common settings', common)}
    ${list('Other settings', others)}
    ${fits.length ? nothing : html`<div class="panel empty">
      ${own && !find ? noneSet : 'No setting matches.'}</div>`}
    ${idle.length ? html`<details ?open=${find !== ''}>
      <summary>${plural(idle.length, 'setting')} of Kafka without an effect here</summary>
      <div class="panel settings" role="list">${idle.map((s) => setting(page, s, instead?.(s)))}</div>
    </details>` : nothing}`;
}

function setting(page, s, instead) {
  return html`<section role="listitem" aria-label=${s.name}>
    <div>
      <h3 class="mono">${s.name}</h3>
      <div class="value"><b class="mono">${shown(s, s.value)}</b> ${readable(s.name, s.value)}</div>
      <div class="quiet">${s.own
        ? html`${badge(sources[s.source], 'good')} otherwise ${otherwise(s)}`
        : sources[s.source] ?? s.source}</div>
    </div>
    <p>${s.text}</p>
    <div class="actions">
      ${instead || (s.read_only ? badge('read-only') : html`<button @click=${() => page.change(s)} aria-label="Change ${s.name}">Change</button>`)}
      ${s.own && !s.read_only && !instead ? html`<button @click=${() => page.reset(s)} aria-label="Reset ${s.name}">Reset</button>` : nothing}
    </div>
  </section>`;
}

/** The form field for a new value. */
export const valueField = (s) => s.type === 'BOOLEAN'
  ? html`<select name="value">${['true', 'false'].map((v) => html`<option ?selected=${s.value === v}>${v}</option>`)}</select>`
  : html`<input name="value" type=${s.sensitive ? 'password' : 'text'} value=${s.value ?? ''} autocomplete="off" spellcheck="false" class="mono">`;

/** Sends a change from a dialog with the fields given. One that deletes records fails with a box to tick, which confirms only that change. */
export async function saveSettings(path, body, given, parameters = {}) {
  const change = JSON.stringify([parameters, body]);
  const query = new URLSearchParams(parameters);
  if (given.get('accepted') === change) query.set('accept_loss', 'true');
  try {
    return await api(`${path}?${query}`, { body });
  } catch (failure) {
    if (failure.code === 'DELETES_RECORDS') {
      failure.field = html`<label class="check"><input type="checkbox" name="accepted" value=${change}> Delete these records</label>`;
    }
    throw failure;
  }
}

/** Shows the warnings in the response to a change, and reports whether it has any. */
export function showWarnings(response) {
  const warnings = response?.warnings ?? [];
  warnings.forEach((text) => toast(`Warning: ${text}.`, 'warn'));
  return warnings.length > 0;
}

/** The value after a reset, and where it comes from. */
export const otherwise = (s) => `${shown(s, s.otherwise)}, ${sources[s.otherwise_source] ?? s.otherwise_source}`;

/** Where a value comes from. */
const sources = {
  DYNAMIC_TOPIC_CONFIG: 'set for this topic',
  DYNAMIC_BROKER_CONFIG: 'set for one node',
  DYNAMIC_DEFAULT_BROKER_CONFIG: 'set for the cluster',
  STATIC_BROKER_CONFIG: "from the node's configuration",
  DEFAULT_CONFIG: 'the default',
};

const shown = (s, value) => (s.sensitive ? 'secret' : value === null ? 'not set' : value === '' ? 'empty' : value);

/** Large numbers of bytes and milliseconds in words. */
function readable(name, value) {
  if (value === '9223372036854775807') return html`<span class="quiet">= no limit</span>`;
  if (value === '-1' && name.startsWith('retention.')) return html`<span class="quiet">= unlimited</span>`;
  const n = Number(value);
  if (!(n >= 1000) || n > Number.MAX_SAFE_INTEGER) return nothing;
  const text = name.endsWith('.ms') ? duration(n) : name.endsWith('.bytes') ? bytes(n) : /\.(messages|records)$/.test(name) ? count(n) : '';
  return text && html`<span class="quiet">= ${text}</span>`;
}
