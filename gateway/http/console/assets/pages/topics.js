import { html, nothing } from '../vendor/lit-html.js';
import { api, part } from '../api.js';
import { Page } from '../page.js';
import { retention } from '../retention.js';
import { confirm } from '../dialog.js';
import { badge, bytes, count, plural, table } from '../ui.js';

/** How many topics are loaded, unless the user asks for all. Each costs the nodes a look at its partitions. */
const limit = 1000;

/** All topics that the user may see. */
export default class Topics extends Page {
  title = 'Topics';
  every = 5000;

  async load(signal) {
    const path = this.path();
    const topics = await api(path, { signal });
    if (path !== this.path()) return;
    this.topics = topics;
    this.cut = path !== 'topics' && topics.length === limit;
    this.many ||= topics.length >= limit;
    if (path !== this.path()) await this.load(signal);
  }

  /** The request for what the page shows. Among many topics the node searches, and any order but that by name needs all of them. */
  path() {
    if (this.query('all') || this.query('sort', 'Topic') !== 'Topic') return 'topics';
    const find = this.many && this.query('find');
    return `topics?limit=${limit}` + (find ? '&find=' + encodeURIComponent(find) : '');
  }

  show(parameters) {
    const before = this.path();
    super.show(parameters);
    if (this.path() !== before) this.reload();
  }

  actions() {
    return html`<button class="main" @click=${() => this.create()}>Create topic</button>`;
  }

  view() {
    const internal = this.query('internal') !== '';
    const shown = this.topics.filter((t) => internal || !t.internal);
    const hidden = this.topics.filter((t) => t.internal).length;
    const list = table(this, shown, columns, {
      search: 'Search topics',
      sort: 'Topic',
      empty: html`There are no topics yet, or none that you have permission to describe. Create one, or <a href="/console/connect">connect a client</a>.`,
      actions: hidden
        ? html`<label class="check"><input type="checkbox" .checked=${internal} @change=${(e) => this.show({ internal: e.target.checked ? 'yes' : '' })}>
            Show ${plural(hidden, 'internal topic')}</label>`
        : nothing,
    });
    return html`${this.cut
      ? html`<div class="notice">These are the first ${count(limit)} topics. The search finds the others by name.
          <button @click=${() => this.show({ all: 'yes' })}>Load all</button></div>`
      : nothing}${list}`;
  }

  async create() {
    let name;
    const made = await confirm({
      title: 'Create a topic',
      button: 'Create topic',
      text: form,
      act: async (given) => {
        name = given.get('name').trim();
        await api('topics', {
          body: { name, partitions: Number(given.get('partitions')), replicas: Number(given.get('replicas')), settings: settingsOf(given) },
        });
        return `${name} is created.`;
      },
    });
    if (made) this.app.go('/topics/' + part(name));
  }
}

const columns = [
  { title: 'Topic', value: (t) => t.name, cell: (t) => html`<a class="first" href="/console/topics/${part(t.name)}">${t.name}</a>
    ${t.internal ? badge('internal') : nothing}
    ${t.troubled ? html`<a href="/console/topics/${part(t.name)}/partitions">
      ${t.leaderless ? badge(plural(t.leaderless, 'offline partition'), 'bad') : badge(plural(t.troubled, 'under-replicated partition'), 'warn')}</a>` : nothing}` },
  { title: 'Partitions', value: (t) => t.partitions, cell: (t) => count(t.partitions), number: true },
  { title: 'Replication factor', value: (t) => t.replicas, number: true },
  { title: 'Records', value: (t) => t.records, cell: (t) => count(t.records), number: true },
  { title: 'Size', value: (t) => t.bytes, cell: (t) => bytes(t.bytes), number: true },
  { title: 'Retention', value: retention },
];

const form = html`
  <div class="fields">
    <label class="field wide"><span>Name</span>
      <input name="name" required maxlength="249" pattern="[a-zA-Z0-9._\\-]+" autocomplete="off" spellcheck="false"
        title="Letters, digits, dots, underscores and hyphens">
      <small>Letters, digits, dots, underscores and hyphens. It can't be changed later.</small></label>
    <label class="field"><span>Partitions</span>
      <input name="partitions" type="number" min="1" placeholder="default">
      <small>How many consumers of a group can read at the same time. More can be added later.</small></label>
    <label class="field"><span>Replication factor</span>
      <input name="replicas" type="number" min="1" placeholder="default">
      <small>On how many nodes each record is stored. With 3, one node can fail.</small></label>
    <label class="field"><span>Cleanup policy</span>
      <select name="cleanup.policy">
        <option value="">cluster default</option>
        <option value="delete">delete: remove records after the retention</option>
        <option value="compact">compact: keep the latest record of each key</option>
        <option value="compact,delete">compact and delete</option>
      </select></label>
    <label class="field"><span>Retention</span>
      <select name="retention.ms">
        <option value="">cluster default</option>
        <option value="3600000">1 hour</option>
        <option value="86400000">1 day</option>
        <option value="604800000">7 days</option>
        <option value="2592000000">30 days</option>
        <option value="31536000000">1 year</option>
        <option value="-1">unlimited</option>
      </select></label>
    <label class="field wide"><span>Other settings</span>
      <textarea name="settings" class="short" spellcheck="false" placeholder="max.message.bytes=2000000"></textarea>
      <small>One per line, as name=value, with units such as 2d or 1GiB. All can be changed later.</small></label>
  </div>`;

/** Returns the settings that were filled in. */
function settingsOf(given) {
  const settings = {};
  for (const name of ['cleanup.policy', 'retention.ms']) if (given.get(name)) settings[name] = given.get(name);
  for (const line of given.get('settings').split('\n')) {
    if (!line.trim()) continue;
    const at = line.indexOf('=');
    if (at < 1) throw new Error(`“${line.trim()}” is not of the form name=value.`);
    settings[line.slice(0, at).trim()] = line.slice(at + 1).trim();
  }
  return settings;
}
