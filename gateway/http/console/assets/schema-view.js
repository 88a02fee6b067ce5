// What the pages about schemas have in common.
import { html, nothing } from './vendor/lit-html.js';
import { api, request, part } from './api.js';
import { compare } from './schema-text.js';
import { confirm } from './dialog.js';

export const typeNames = { AVRO: 'Avro', JSON: 'JSON Schema', PROTOBUF: 'Protobuf' };

/** The address of a subject's page. */
export const subjectPath = (subject) => '/schemas/' + part(subject);

/** What a subject's latest version, and every other, is described by; it has no versions if it does not exist. */
export const subjectStatus = (subject, signal) => api('schemas/' + part(subject), { signal });

/** The compatibility levels, with what each promises. */
export const levels = {
  BACKWARD: 'New schemas can read data of the last version. Upgrade consumers first.',
  BACKWARD_TRANSITIVE: 'New schemas can read data of all versions. Upgrade consumers first.',
  FORWARD: 'The last version can read data of new schemas. Upgrade producers first.',
  FORWARD_TRANSITIVE: 'All versions can read data of new schemas. Upgrade producers first.',
  FULL: 'New schemas and the last version can read each other’s data. Upgrade in any order.',
  FULL_TRANSITIVE: 'New schemas and all versions can read each other’s data. Upgrade in any order.',
  NONE: 'Anything can be registered. Consumers may fail to read new records.',
};

/** Asks for a compatibility level. Without a subject, it is that of all subjects that have none of their own. */
export function chooseLevel(status, subject) {
  const own = subject ? status.own_level : true;
  const option = (value, text, help, checked) => html`<label class="choice">
    <input type="radio" name="level" value=${value} ?checked=${checked} required><span>${text}<small>${help}</small></span></label>`;
  return confirm({
    title: subject ? `Compatibility of ${subject}` : 'Compatibility of all subjects',
    text: html`<p class="quiet">${subject ? 'Schemas that are registered later must keep to it.' : 'It holds for all subjects that have no level of their own.'}</p>
      ${subject ? option('', 'As all subjects', 'The subject has no level of its own.', !own) : nothing}
      ${Object.entries(levels).map(([level, help]) => option(level, level, help, own && level === status.level))}`,
    button: 'Set the level',
    act: async (form) => {
      const level = form.get('level');
      const path = '/config' + (subject ? '/' + part(subject) : '');
      if (level) await request(path, { method: 'PUT', body: { compatibility: level } });
      else if (own) await request(path, { method: 'DELETE' });
      return level ? `The compatibility level is ${level} now.` : 'The level of all subjects applies now.';
    },
  });
}

/** How many equal lines are shown around a change, and how many must be between two to be left out. */
const around = 3;
const least = 8;

/**
 * Draws two texts side by side, with their differences marked.
 * @param {boolean} all also shows long stretches of equal lines
 * @param {() => void} showAll called when somebody wants to see them
 */
export function difference(before, after, all, showAll) {
  const rows = compare(before, after);
  if (rows.every((r) => r.same)) return html`<div class="empty">Both are the same.</div>`;
  const near = new Set();
  rows.forEach((r, i) => {
    if (!r.same) for (let n = i - around; n <= i + around; n++) near.add(n);
  });
  const drawn = [];
  for (let i = 0; i < rows.length; i++) {
    let end = i;
    while (end < rows.length && !near.has(end)) end++;
    if (!all && end - i >= least) {
      drawn.push(html`<div class="row"><button class="skipped" @click=${showAll}>${end - i} equal lines</button></div>`);
      i = end - 1;
    } else drawn.push(row(rows[i]));
  }
  return html`<div class="diff">${drawn}</div>`;
}

const row = (r) => html`<div class="row ${r.same ? 'same' : ''}">${side(r.left, r.same ? '' : 'gone', '−')}${side(r.right, r.same ? '' : 'come', '+')}</div>`;

function side(line, kind, sign) {
  if (!line) return html`<div class="side none"></div>`;
  const label = { gone: 'Removed', come: 'Added' }[kind];
  return html`<div class="side ${kind}"><span class="at">${line.number}</span><span class="sign" aria-label=${label ?? nothing}>${kind ? sign : ''}</span><code>${
    line.parts.map((p) => (p.changed ? html`<mark>${p.text}</mark>` : p.text))}</code></div>`;
}
