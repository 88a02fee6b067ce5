import { html } from '../../vendor/lit-html.js';
import { api } from '../../api.js';
import { otherwise, saveSettings, settingsView, showWarnings, valueField } from '../../settings-view.js';
import { confirm } from '../../dialog.js';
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
      text: html`<p>${s.text}</p>${valueField(s, `Value for ${this.name}`)}`,
      button: 'Change',
      act: (given, accepted) => this.set(s, given.get('value').trim(), accepted),
    })) this.reload();
  }

  async reset(s) {
    if (await confirm({
      title: `Reset ${s.name}?`,
      text: html`<p>The topic then uses ${otherwise(s)}.</p>`,
      button: 'Reset',
      act: (_, accepted) => this.set(s, null, accepted),
    })) this.reload();
  }

  async set(s, value, accepted) {
    const response = await saveSettings(this.at + '/settings', { [s.name]: value }, accepted);
    this.summarize();
    if (showWarnings(response)) return '';
    return value === null ? `${s.name} is reset.` : `${s.name} is ${value || 'empty'} now.`;
  }
}
