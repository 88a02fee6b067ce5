// The list of the configs of a topic or a node.
import { html, nothing } from './vendor/lit-html.js';
import { api } from './api.js';
import { Loss } from './dialog.js';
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
      <div class="value"><b class="mono">${shown(s, s.value)}</b> <span class="quiet">${inWords(s.name, s.value)}</span></div>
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

/** The form field for a new value. A number is shown in words while it is typed. */
export function valueField(s, label) {
  const hint = s.name.endsWith('.ms') ? 'Milliseconds, or a duration such as 30m, 12h or 2d.'
    : s.name.endsWith('.bytes') ? 'Bytes, or a size such as 512MiB.' : '';
  const isNumber = ['INT', 'LONG', 'DOUBLE'].includes(s.type) && !s.sensitive;
  const input = s.type === 'BOOLEAN'
    ? html`<select name="value">${['true', 'false'].map((v) => html`<option ?selected=${s.value === v}>${v}</option>`)}</select>`
    : html`<input name="value" type=${s.sensitive ? 'password' : 'text'} value=${s.value ?? ''} autocomplete="off"
        spellcheck="false" class="mono" @input=${isNumber ? (e) => explain(s.name, e.target) : nothing}>`;
  return html`<div><label class="field"><span>${label}</span>${input}</label>
    ${isNumber ? html`<output name="words" .textContent=${inWords(s.name, s.value)}></output>
      <small class="quiet">${hint}</small>` : nothing}</div>`;
}

/** Asks the node what it makes of the text of a field, since it has the only parser of units. */
async function explain(name, field) {
  const { value, form: { elements: { words } } } = field;
  words.textContent = '';
  const text = await api(`settings/value?${new URLSearchParams({ name, value: value.trim() })}`)
    .then((plain) => inWords(name, plain), (e) => e.message);
  if (field.value === value) words.textContent = text;
}

/** Sends a change from a dialog. One that deletes records is a Loss until it is accepted. */
export async function saveSettings(path, body, accepted, parameters = {}) {
  const query = new URLSearchParams(parameters);
  if (accepted) query.set('accept_loss', 'true');
  try {
    return await api(`${path}?${query}`, { body });
  } catch (failure) {
    throw failure.code === 'DELETES_RECORDS' ? new Loss(failure.message) : failure;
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

/** The milliseconds in the unit that a config's name ends with. */
const milliseconds = { ms: 1, seconds: 1000, minutes: 60_000, hours: 3_600_000 };

/** A duration, a size or a large count in words, such as "= 2 d", or "". */
function inWords(name, value) {
  if (value === '9223372036854775807') return '= no limit';
  if (value === '-1' && /^(log\.)?retention\./.test(name)) return '= unlimited';
  const n = Number(value);
  if (!/^\+?\d+$/.test(value) || n > Number.MAX_SAFE_INTEGER) return '';
  const unit = name.split('.').at(-1);
  if (unit in milliseconds) return `= ${duration(n * milliseconds[unit])}`;
  if (unit === 'bytes') return `= ${bytes(n)}`;
  return n >= 1000 && ['messages', 'records'].includes(unit) ? `= ${count(n)}` : '';
}
