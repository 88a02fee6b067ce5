import { html, nothing } from '../vendor/lit-html.js';
import { api } from '../api.js';
import { Page } from '../page.js';
import { chooseLevel, levels, subjectPath, typeNames } from '../schema-view.js';
import { confirm } from '../dialog.js';
import { badge, plural, table } from '../ui.js';

/** The subjects of the schema registry. */
export default class Schemas extends Page {
  title = 'Schemas';

  async load(signal) {
    this.registry = await api('schemas', { signal });
  }

  actions() {
    return html`<button class="main" @click=${() => this.add()}>New subject…</button>`;
  }

  view() {
    const { subjects, level } = this.registry;
    const deleted = subjects.filter((s) => s.deleted).length;
    const shown = this.query('deleted') ? subjects : subjects.filter((s) => !s.deleted);
    return html`
      <div class="notice">
        <div class="bar"><span class="grow">Compatibility is <b>${level}</b> unless a subject has a level of its own. ${levels[level]}</span>
          <button @click=${() => this.setLevel()}>Change…</button></div>
      </div>
      ${table(this, shown, columns, {
        search: 'Search subjects',
        sort: 'Subject',
        empty: html`There are no schemas yet, or none that you have permission to read. Producers register theirs here if their <code>schema.registry.url</code> is
          <code>${location.origin}</code>.`,
        actions: deleted
          ? html`<label class="check"><input type="checkbox" .checked=${Boolean(this.query('deleted'))}
              @change=${(e) => this.show({ deleted: e.target.checked ? 'yes' : '' })}>Show ${plural(deleted, 'deleted subject')}</label>`
          : nothing,
      })}`;
  }

  async setLevel() {
    if (await chooseLevel(this.registry)) this.reload();
  }

  async add() {
    let name;
    const go = await confirm({
      title: 'New subject',
      text: html`<label class="field"><span>Name</span><input name="name" required maxlength="1000" autocomplete="off" spellcheck="false">
        <small>Serializers look for the values of the topic orders in the subject <code>orders-value</code>, and for its keys in <code>orders-key</code>.</small></label>`,
      button: 'Write its schema',
      act: async (form) => {
        name = form.get('name').trim();
      },
    });
    if (go) this.app.go(subjectPath(name) + '/register');
  }
}

const columns = [
  { title: 'Subject', value: (s) => s.name, cell: (s) => html`<a href="/console${subjectPath(s.name)}">${s.name}</a> ${s.deleted ? badge('deleted', 'warn') : nothing}` },
  { title: 'Type', value: (s) => typeNames[s.type] ?? s.type },
  { title: 'Version', value: (s) => s.version, number: true },
  { title: 'Id', value: (s) => s.id, number: true },
  { title: 'Compatibility', value: (s) => s.level, cell: (s) => html`${s.level} ${s.own_level ? badge('own level') : nothing}` },
];
