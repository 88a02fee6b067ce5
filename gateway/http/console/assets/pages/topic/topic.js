import { html, nothing } from '../../vendor/lit-html.js';
import { api, part } from '../../api.js';
import { Page } from '../../page.js';
import { perPartition, retention } from '../../retention.js';
import { Throughput } from '../../throughput.js';
import { confirm } from '../../dialog.js';
import { bytes, count, figure, tabs } from '../../ui.js';
import { fork } from './fork.js';

/** How often the summary is loaded, in milliseconds. */
const summaryInterval = 3000;

/** The size of a tiered topic's objects, or -1 if a leader has not reported its part. */
const remoteBytes = (t) => (t.parts.every((p) => p.tier) ? t.parts.reduce((sum, p) => sum + p.tier.remote_bytes, 0) : -1);

/** What the views of one topic have in common: the summary and the buttons. Their content is in body. */
export class TopicPage extends Page {
  constructor(app, params) {
    super(app, params);
    this.name = this.title = params.topic;
    this.path = '/topics/' + part(this.name);
    /** The path of its requests. */
    this.at = 'topics/' + part(this.name);
    this.throughput = new Throughput(this.at + '/throughput');
    this.summaries = this.keepFresh((signal) => this.loadSummary(signal), summaryInterval);
  }

  async loadSummary(signal) {
    const topic = api(this.at, { signal }).then(
      (topic) => Object.assign(this, { topic, summaryFailure: undefined }),
      (summaryFailure) => {
        if (!summaryFailure.status || summaryFailure.status === 401) throw summaryFailure; // these concern the whole page
        Object.assign(this, { topic: undefined, summaryFailure });
      },
    );
    await Promise.all([topic, this.throughput.load(signal)]);
  }

  /** Loads the summary now. */
  summarize() {
    return this.summaries.now();
  }

  crumbs() {
    return [['Topics', '/topics']];
  }

  actions() {
    if (this.topic?.internal || this.summaryFailure?.status === 404) return nothing;
    return html`${this.buttons()}
      <button @click=${() => fork(this)}>Fork…</button>
      <button class="danger" @click=${() => this.remove()}>Delete topic</button>`;
  }

  /** The buttons of one view. */
  buttons() {
    return nothing;
  }

  view() {
    const here = location.pathname.split('/')[4] ?? '';
    return html`
      ${this.copyNotice()}
      ${this.summary()}
      ${tabs([['Records', ''], ['Partitions', 'partitions'], ['Settings', 'settings'], ['Groups', 'groups']].map(([text, end]) => [
        text, this.path + (end && '/' + end), here === end]))}
      ${this.body()}`;
  }

  copyNotice() {
    if (!this.topic?.read_only) return nothing;
    const { link } = this.topic;
    return html`<div class="notice" role="status">This topic is a read-only copy of
      ${link ? html`the cluster link <a href="/console/links/${part(link)}">${link}</a>` : 'a cluster link'}. Produce to the link's source.</div>`;
  }

  summary() {
    if (this.summaryFailure) return html`<div class="notice warn">${this.summaryFailure.message}</div>`;
    const t = this.topic;
    const kept = t ? retention(t) : '–';
    const rates = this.path + '/partitions';
    const records = this.throughput.rate('records_in');
    return html`<div class="figures summary" role="group" aria-label="Summary">
      ${figure(`${t?.records > 0 && t.policy.includes('compact') ? '≤ ' : ''}${count(t?.records)}`, t?.records === 1 ? 'record' : 'records')}
      ${figure(bytes(t?.bytes), 'size, without replication')}
      ${t?.parts.some((p) => p.tier) ? figure(bytes(remoteBytes(t)), 'in the object store', { path: rates }) : nothing}
      ${figure(kept.replace(perPartition, ''), kept.endsWith(perPartition) ? 'retention' + perPartition : 'retention', { path: this.path + '/settings' })}
      ${figure(t ? `${count(t.partitions)} × ${t.replicas}` : '–', 'partitions × replicas', { path: rates, kind: t?.leaderless ? 'bad' : t?.troubled ? 'warn' : '' })}
      ${figure(this.throughput.rate('bytes_in'), records === '–' ? 'produced' : `produced, ${records.replace('/s', ' records/s')}`, { path: rates })}
      ${figure(this.throughput.rate('bytes_out'), 'consumed', { path: rates })}
    </div>`;
  }

  body() {
    return nothing;
  }

  async remove() {
    const removed = await confirm({
      title: `Delete ${this.name}?`,
      text: html`<p>All its records are lost, and clients that use it fail.</p>
        ${this.name === '_schemas' ? html`<p>This topic stores the schema registry. All schemas are lost, so the records of other topics that
          use them can no longer be decoded.</p>` : nothing}
        <label class="field"><span>Type the name of the topic</span>
          <input name="name" required autocomplete="off" spellcheck="false" pattern=${this.name.replaceAll('.', '\\.')} title=${this.name}></label>`,
      button: 'Delete topic',
      danger: true,
      act: async () => {
        await api(this.at, { method: 'DELETE' });
        return `${this.name} is deleted.`;
      },
    });
    if (removed) this.app.go('/topics');
  }
}
