// The JSON fields that the list of records shows as columns. They are in the URL, as column.
import { html } from '../../vendor/lit-html.js';
import { confirm } from '../../dialog.js';

/** How many columns fit, and how many fields are offered. */
export const maxColumns = 8;
const maxOffered = 200;

/**
 * Lets people choose among the fields of the listed records.
 * @param {string[]} chosen the current columns
 * @param {import('./message.js').Message[]} records
 * @returns {Promise<string[]>} the new columns
 */
export async function chooseColumns(chosen, records) {
  const offered = [...new Set([...chosen, ...records.flatMap((r) => [...r.fields().keys()])])].slice(0, maxOffered);
  await confirm({
    title: 'Columns',
    button: 'Show columns',
    text: offered.length
      ? html`<p>The JSON fields of the listed values. Those that you choose replace the column Value.</p>
        <div class="columns">${offered.map((path) => html`<label class="check mono">
          <input type="checkbox" name="column" value=${path} ?checked=${chosen.includes(path)}>${path}</label>`)}</div>`
      : html`<p>None of the listed values is JSON with fields.</p>`,
    act: async (given) => {
      const all = given.getAll('column');
      if (all.length > maxColumns) throw new Error(`Choose at most ${maxColumns} fields.`);
      chosen = all;
    },
  });
  return chosen;
}
