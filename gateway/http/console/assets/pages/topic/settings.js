import { html } from '../../vendor/lit-html.js';
import { api } from '../../api.js';
import { otherwise, saveSettings, settingsView, showWarnings, valueField } from '../../settings-view.js';
import { confirm } from '../../ui.js';
import { TopicPage } from './topic.js';

/** The settings that people look for most often, in the order in which they are shown. */
const usual = ['retention.ms', 'retention.bytes', 'cleanup.policy', 'min.insync.replicas', 'max.message.bytes', 'compression.type',
  'deletion.protection'];

export default class Settings extends TopicPage {
  async load(signal) {
    this.settings = await api(this.at + '/settings', { signal });
  }

  body() {
    return settingsView(this, this.settings, {
      usual, isSet: (s) => s.own, onlySet: 'Only overrides of this topic', noneSet: 'This topic uses the values of the cluster for all settings.',
    });
  }

  async change(s) {
    if (await confirm({
      title: `Change ${s.name}`,
      text: html`<p>${s.text}</p><label class="field"><span>Value for ${this.name}</span>${valueField(s)}</label>`,
      button: 'Change',
      act: (given) => this.set(s, given.get('value').trim(), given),
    })) this.reload();
  }

  async reset(s) {
    if (await confirm({
      title: `Reset ${s.name}?`,
      text: html`<p>The topic then uses ${otherwise(s)}.</p>`,
      button: 'Reset',
      act: (given) => this.set(s, null, given),
    })) this.reload();
  }

  async set(s, value, given) {
    const response = await saveSettings(this.at + '/settings', { [s.name]: value }, given);
    this.summarize();
    if (showWarnings(response)) return '';
    return value === null ? `${s.name} is reset.` : `${s.name} is ${value || 'empty'} now.`;
  }
}
