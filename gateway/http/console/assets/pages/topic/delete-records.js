import { html, nothing } from '../../vendor/lit-html.js';
import { api } from '../../api.js';
import { confirm, Loss } from '../../dialog.js';
import { count, plural, timeField, timeOf, zone } from '../../ui.js';

/** Asks for a time or an offset, counts the records of a page's topic before it, and deletes exactly those. Returns whether it has. */
export const deleteRecords = (page, partitions) => confirm({
  title: `Delete records of ${page.name}`,
  button: 'Delete records',
  danger: true,
  text: html`<div class="stack">
    <p>Each partition keeps everything from its first record that is not before that point. The records are counted first, and you
      confirm their number.</p>
    <fieldset>
      <legend>Which records?</legend>
      ${choice('time', 'Before a time', timeField({ name: 'time', label: 'Time' }))}
      ${choice('offset', 'Before an offset', html`<input name="offset" type="number" min="0" aria-label="Offset">`)}
      ${choice('end', 'All that are there now')}
    </fieldset>
    <label class="field"><span>Partition</span>
      <input name="partition" type="number" min="0" max=${partitions - 1} placeholder="all"></label>
  </div>`,
  act: async (given, cuts) => {
    if (!cuts) throw await preview(page, given);
    await api(`${page.at}/cuts`, { body: { cuts } });
    return `Deleted ${records(cuts)} of ${page.name}.`;
  },
});

/** A choice, which typing into its field makes. */
const choice = (value, title, field = nothing) => html`<div class="choice" @input=${(e) => (e.target.form.elements.before.value = value)}>
  <label><input type="radio" name="before" value=${value} ?checked=${value === 'time'}> ${title}</label> ${field}</div>`;

const records = (cuts) => plural(cuts.reduce((sum, cut) => sum + cut.records, 0), 'record');

/** Returns the Loss that the form asks for, or why there is none. */
async function preview(page, given) {
  const before = given.get('before');
  if (given.get(before) === '') return new Error(`Fill in the ${before}.`);
  const at = before === 'time' ? timeOf(given.get('time')) : Number(given.get('offset'));
  const cuts = await api(`${page.at}/cuts?${new URLSearchParams({ before, at, partition: given.get('partition') })}`);
  const point = before === 'end' ? ''
    : before === 'offset' ? ` before offset ${count(at)}` : ` before ${given.get('time').replace('T', ' ')} (${zone(at)})`;
  if (!cuts.length) return new Error(`There are no records to delete${point}.`);
  const where = cuts.length === 1 ? `partition ${cuts[0].partition}` : plural(cuts.length, 'partition');
  return new Loss(`This deletes ${records(cuts)}${point} in ${where} of ${page.name}. That can't be undone.`, cuts);
}
