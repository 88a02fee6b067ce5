// Saves the records that a search finds as a file, and says what the file lacks.
import { html, nothing } from '../../vendor/lit-html.js';
import { blob } from '../../api.js';
import { confirm } from '../../dialog.js';
import { count, plural } from '../../ui.js';
import { notice, reasons } from './left-out.js';
import { inWords } from './selection.js';

/** The formats for Excel. It expects semicolons where the decimal mark is a comma, so the browser's language decides which comes first. */
const excelFormats = [['excel', 'CSV for Excel, with commas'], ['excel-semicolon', 'CSV for Excel, with semicolons']];
if ((0.5).toLocaleString().includes(',')) excelFormats.reverse();

/** The end of a response in which its last line is looked for. */
const tailBytes = 16 * 1024;

/** How long the browser may take to begin saving a file. */
const saveTime = 60_000;

/**
 * Asks how to download what a page searches.
 * @param {import('./messages.js').default} page
 * @param {(report: any) => void} done gets the notice about the file. The download continues if the dialog is closed
 */
export function download(page, done) {
  return confirm({
    title: 'Download records',
    button: 'Download',
    lasting: true,
    text: html`<div class="stack">
      <dl class="pairs">${inWords(page.asked).map(([title, text]) => html`<dt>${title}</dt><dd>${text}</dd>`)}</dl>
      ${page.edited ? html`<div class="notice warn">The file is that of the last search. To apply what you have changed since, cancel and
        press Search.</div>` : nothing}
      <p>The records are read with <code>read_committed</code>, like the list. Keep this tab open until the file is saved.</p>
      ${page.columns.length ? html`<p>The columns that you chose are not in the file: it has the whole value of each record.</p>` : nothing}
      <div class="fields">
        <label class="field"><span>Format</span>
          <select name="format">
            <option value="json">JSON lines</option>
            ${excelFormats.map(([format, text]) => html`<option value=${format}>${text}</option>`)}
            <option value="csv">Plain CSV</option>
          </select></label>
        <label class="field"><span>At most</span><input name="limit" type="number" min="1" max="1000000" value="10000" required></label>
        <label class="check wide"><input type="checkbox" name="readable">
          Decimals, dates and times as the list shows them, which files for Excel always have. CSV also gets the names of Protobuf messages.</label>
      </div></div>`,
    act: async (given) => {
      const all = new URLSearchParams(page.asked);
      all.set('format', given.get('format'));
      all.set('limit', given.get('limit'));
      if (given.has('readable')) all.set('readable', true);
      all.set('summary', true);
      const { file, summary } = await separate(await blob(`${page.at}/download?${all}`));
      const name = `${page.name}${summary.complete ? '' : '-incomplete'}.${given.get('format') === 'json' ? 'jsonl' : 'csv'}`;
      save(file, name);
      done(report(name, summary));
    },
  });
}

/** Returns the summary, which is the last line of a response, and the file before it. */
async function separate(response) {
  const tail = new Uint8Array(await response.slice(-tailBytes).arrayBuffer());
  const line = tail.subarray(tail.lastIndexOf('\n'.charCodeAt(0), -2) + 1);
  return { file: response.slice(0, -line.length, response.type), summary: JSON.parse(new TextDecoder().decode(line)).summary };
}

function save(file, name) {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(file);
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), saveTime);
}

function report(name, s) {
  return notice(s.complete ? 'good' : 'warn', `Saved ${plural(s.records, 'record')} as ${name}.`, [
    s.error && `The download has ended early: ${s.error}`,
    s.unsearched && `It has not reached ${plural(s.unsearched, 'offset')}${s.error ? '' : `, as it ends after ${count(s.records)}. Raise “At most”`}.`,
    ...reasons(s),
    s.as_stored && `The file has the stored bytes of ${plural(s.as_stored, 'record')} that could not be decoded (${s.undecoded}).`,
    s.shortened && `Cells that are too long for Excel are cut in ${plural(s.shortened, 'record')}.`,
  ].filter(Boolean));
}
