// Says what a search or a download has left out.
import { html } from '../../vendor/lit-html.js';
import { plural } from '../../ui.js';

/** Returns the sum of two left_out of the API. */
export function sum(a = {}, b = {}) {
  return Object.fromEntries(Object.keys({ ...a, ...b }).map((reason) => [reason, (a[reason] ?? 0) + (b[reason] ?? 0)]));
}

/**
 * Returns a sentence for each reason.
 * @param {{left_out?: Record<string, number>, undecoded?: string, uncommitted?: number}} result
 */
export function reasons({ left_out: n = {}, undecoded, uncommitted }) {
  return [
    n.undecoded && `${plural(n.undecoded, 'record')} could not be decoded${undecoded ? ` (${undecoded})` : ''}. `
      + 'If keys or values have no schema, choose their format.',
    n.not_json && `${plural(n.not_json, 'record')} had a value that is not JSON.`,
    n.incomparable && `${plural(n.incomparable, 'record')} had a field or header that can't be compared with the condition, `
      + 'such as a text with a number.',
    n.deleted && `${plural(n.deleted, 'offset')} had been deleted when the search got there.`,
    uncommitted && `An open transaction held back the newest ${plural(uncommitted, 'offset')}.`,
  ].filter(Boolean);
}

/** A notice with a list of sentences. */
export const notice = (kind, title, sentences) => html`<div class="notice ${kind}" role="status">${title}
  ${sentences.length ? html`<ul>${sentences.map((text) => html`<li>${text}</li>`)}</ul>` : ''}</div>`;
