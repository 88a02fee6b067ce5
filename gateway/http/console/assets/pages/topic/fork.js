import { html } from '../../vendor/lit-html.js';
import { api, part, request } from '../../api.js';
import { confirm, inform } from '../../dialog.js';
import { timeField, timeOf } from '../../ui.js';

/** Asks for a name and a point, forks the topic of a page, and opens the new one. */
export async function fork(page) {
  let forked;
  const done = await confirm({
    title: `Fork ${page.name}`,
    button: 'Fork topic',
    text: html`<p>The new topic begins with the records, offsets and settings of ${page.name}. From then on, neither affects the other.
        The two share their files, so nothing is copied. Committed offsets stay with ${page.name}.</p>
      <div class="fields">
        <label class="field wide"><span>Name of the new topic</span>
          <input name="name" required maxlength="249" pattern="[a-zA-Z0-9._\\-]+" autocomplete="off" spellcheck="false" value="${page.name}-fork"
            title="Letters, digits, dots, underscores and hyphens"></label>
        <label class="field wide"><span>Only records before</span>
          ${timeField({ name: 'before', label: 'Only records before' })}
          <small>Leave it empty for all records. Transactions that were open at that point are aborted in the fork.</small></label>
        <label class="check"><input type="checkbox" name="accept"> If that is before a restore or an import, accept the loss of keys and of
          parts of transactions</label>
      </div>`,
    act: async (given) => {
      const ends = given.get('before') ? await api(`${page.at}/offsets?time=${timeOf(given.get('before'))}`) : undefined;
      const body = { topic: given.get('name'), ends, accept_loss: given.has('accept') || undefined };
      forked = await request(`/admin/${page.at}/fork`, { body });
      return `Created ${forked.topic} from ${page.name}.`;
    },
  });
  if (!done) return;
  if (forked.warnings?.length) {
    await inform(`${forked.topic} may differ from its source`, html`<ul>${forked.warnings.map((text) => html`<li>${text}</li>`)}</ul>`);
  }
  page.app.go('/topics/' + part(forked.topic));
}
