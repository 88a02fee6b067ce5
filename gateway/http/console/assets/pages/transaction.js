import { html, nothing } from '../vendor/lit-html.js';
import { api, part } from '../api.js';
import { Page } from '../page.js';
import { confirm } from '../dialog.js';
import { count, duration, events, figure, plural, table, time, zone } from '../ui.js';
import { words } from './transactions.js';

/** A transactional id with its current or last transaction. */
export default class Transaction extends Page {
  title = this.params.id;
  every = 3000;

  async load(signal) {
    this.transaction = await api(`transactions/${part(this.params.id)}`, { signal });
  }

  crumbs() {
    return [['Transactions', '/transactions']];
  }

  actions() {
    return this.transaction?.state === 'Ongoing' ? html`<button class="danger" @click=${() => this.abort()}>Abort</button>` : nothing;
  }

  view() {
    const t = this.transaction;
    const started = t.started && Date.parse(t.started);
    return html`
      ${this.situation(t)}
      <div class="figures">
        ${figure(words[t.state] ?? t.state, 'state')}
        ${t.state === 'Ongoing' ? figure(duration(Math.max(this.since - started, 0)), 'since it began') : nothing}
        ${figure(duration(t.timeout_ms), 'timeout')}
        ${figure(t.producer_id, `producer id, epoch ${t.producer_epoch}`)}
      </div>
      ${t.partitions.length
        ? html`<h2>Partitions with its records</h2>
          ${table(this, t.partitions, [
            { title: 'Topic', value: (p) => p.topic, cell: (p) => html`<a href="/console/topics/${part(p.topic)}">${p.topic}</a>` },
            { title: 'Partition', value: (p) => p.partition, number: true },
          ])}`
        : nothing}
      <h2>What happened</h2>
      ${events(t.events.map((e) => [Date.parse(e.at), e.what]), 'Nothing since its coordinator took over.')}`;
  }

  /** What the transaction waits for. */
  situation(t) {
    if (t.state === 'Ongoing') {
      return html`<div class="notice" role="status">The transaction waits for its producer to commit or abort it. It is aborted when it has been open for ${duration(t.timeout_ms)}.</div>`;
    }
    if (!t.waits_for.length) return nothing;
    return html`<div class="notice warn" role="status">The outcome is certain. ${t.waits_for.length === 1 ? 'A partition has' : `${count(t.waits_for.length)} partitions have`} not confirmed it yet:
      <ul>${t.waits_for.slice(0, 20).map((m) => html`<li>${m.topic}, partition ${m.partition}${m.last_error ? `: ${m.last_error}` : ''}</li>`)}</ul></div>`;
  }

  async abort() {
    const t = this.transaction;
    const done = await confirm({
      title: `Abort the transaction of ${t.transactional_id}?`,
      text: html`<p>It began at ${time(Date.parse(t.started))} (${zone(Date.parse(t.started))}).
          If it ends meanwhile, nothing is aborted.</p>
        <p>What it has written to ${plural(t.partitions.length, 'partition')} is lost for consumers with <code>read_committed</code>,
          and so are the offsets in it.
          Its producer is fenced: the program gets an error, and has to start its producer again.</p><p>This can't be undone.</p>`,
      button: 'Abort transaction',
      danger: true,
      act: async () => {
        await api(`transactions/${part(t.transactional_id)}/abort?started=${part(t.started)}`, { method: 'POST' });
        return `The transaction of ${t.transactional_id} was aborted.`;
      },
    });
    if (done) this.reload();
  }
}
