import { html, nothing } from '../vendor/lit-html.js';
import { api } from '../api.js';
import { Page } from '../page.js';
import { otherwise, saveSettings, settingsView, showWarnings, valueField } from '../settings-view.js';
import { confirm } from '../dialog.js';

const usual = ['auto.create.topics.enable', 'num.partitions', 'default.replication.factor', 'min.insync.replicas', 'log.retention.ms',
  'message.max.bytes', 'topic.deletion.protection'];

const isForNode = (s) => s.source === 'DYNAMIC_BROKER_CONFIG';

/** The broker configs that are in force on one node. */
export default class Configs extends Page {
  title = 'Broker configs';
  every = 5000;

  async load(signal) {
    const node = this.query('node');
    const found = await api('settings' + (node && `?node=${encodeURIComponent(node)}`), { signal });
    if (node === this.query('node')) this.found = found;
  }

  actions() {
    if (!this.found || this.found.nodes.length < 2) return nothing;
    const choose = (e) => {
      this.show({ node: e.target.value });
      this.reload();
    };
    return html`<select aria-label="Node" @change=${choose}>
      ${this.found.nodes.map((id) => html`<option value=${id} ?selected=${id === this.found.node}>Node ${id}</option>`)}</select>`;
  }

  view() {
    if (String(this.found.node) !== this.query('node', String(this.found.node))) return nothing; // they are those of another node
    return settingsView(this, this.found.settings, {
      usual, isSet: (s) => s.source !== 'DEFAULT_CONFIG', onlySet: 'Only those that are set', noneSet: 'All configs have their defaults.',
      // That page warns of a change that would lock the user out.
      instead: (s) => s.name === 'authorizer.mode' && html`<a href="/console/access/rules">Change it in Access</a>`,
    });
  }

  async change(s) {
    const { node } = this.found;
    if (await confirm({
      title: `Change ${s.name}`,
      text: html`<p>${s.text}</p><div class="stack">
        ${valueField(s, 'Value')}
        <label class="field"><span>For</span><select name="node">
          ${s.per_node ? nothing : html`<option value="">All nodes without a value of their own</option>`}
          ${s.cluster_wide ? nothing : html`<option value=${node} ?selected=${isForNode(s)}>Node ${node}</option>`}
        </select></label></div>`,
      button: 'Change',
      act: (given, accepted) => this.set(s, s.sensitive ? given.get('value') : given.get('value').trim(), given.get('node'), accepted),
    })) this.reload();
  }

  async reset(s) {
    const { node } = this.found;
    if (await confirm({
      title: `Reset ${s.name} for ${isForNode(s) ? `node ${node}` : 'all nodes'}?`,
      text: html`<p>Node ${node} then uses ${otherwise(s)}.</p>`,
      button: 'Reset',
      act: (_, accepted) => this.set(s, null, isForNode(s) ? String(node) : '', accepted),
    })) this.reload();
  }

  async set(s, value, node, accepted) {
    const response = await saveSettings('settings', { [s.name]: value }, accepted, node ? { node } : {});
    if (showWarnings(response)) return '';
    return `${s.name} is ${value === null ? 'reset' : 'changed'} for ${node ? `node ${node}` : 'all nodes'}.`;
  }
}
