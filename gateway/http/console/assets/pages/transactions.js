import { html, nothing } from '../vendor/lit-html.js';
import { api, part } from '../api.js';
import { Page } from '../page.js';
import { badge, count, duration, plural, table } from '../ui.js';

/** The open transactions, first those that hold back the most records. */
export default class Transactions extends Page {
  title = 'Transactions';
  every = 5000;

  async load(signal) {
    this.list = await api('transactions', { signal });
    for (const t of this.list.open) t.age = Date.now() - t.started; // it stands still with the rest
    this.list.open.sort((a, b) => held(b) - held(a) || a.started - b.started);
  }

  view() {
    const { open, ended, more, incomplete } = this.list;
    const waiting = open.reduce((sum, t) => sum + held(t), 0);
    const all = this.query('ended');
    return html`
      ${incomplete ? html`<div class="notice warn" role="status">Some coordinators did not respond, so transactions may be missing.</div>` : nothing}
      ${waiting
        ? html`<div class="notice ${open.some((t) => held(t) && t.age >= longOpen) ? 'warn' : ''}" role="status">
            Consumers with <code>isolation.level=read_committed</code> can't read ${open.some(unknown) ? 'at least ' : ''}${plural(waiting, 'record')} until the transactions before them end.</div>`
        : nothing}
      ${more ? html`<div class="notice">Not shown: ${plural(more, 'more open transaction')}.</div>` : nothing}
      ${table(this, open, openColumns, { search: 'Search open transactions', empty: incomplete ? 'The open transactions could not be listed.' : 'No transaction is open, or none that you have permission to see.' })}
      ${ended.length
        ? html`<div><button aria-expanded=${all ? 'true' : 'false'} @click=${() => this.show({ ended: all ? '' : '1' })}>
            ${all ? 'Hide' : 'Show'} ${plural(ended.length, 'producer')} without an open transaction</button></div>
          ${all ? table(this, ended, endedColumns) : nothing}`
        : nothing}`;
  }
}

/** The age from which the landing page warns of a transaction, too. */
const longOpen = 15_000;
const held = (t) => t.partitions.reduce((sum, p) => sum + Math.max(p.held, 0), 0);
const unknown = (t) => t.partitions.some((p) => p.held < 0);

function holdsBack(t) {
  if (!unknown(t)) return plural(held(t), 'record');
  return held(t) ? `at least ${plural(held(t), 'record')}` : html`<span class="quiet" title="This needs READ on the topic, and a leader">unknown</span>`;
}

const link = (t) => html`<a href="/console/transactions/${part(t.id)}">${t.id}</a>`;

/** The state of a transaction in words. */
export const words = { Ongoing: 'open', PrepareCommit: 'committing', PrepareAbort: 'aborting', CompleteCommit: 'committed', CompleteAbort: 'aborted', Empty: 'none yet' };

const openColumns = [
  { title: 'Transactional id', value: (t) => t.id, cell: link },
  { title: 'State', value: (t) => words[t.state] ?? t.state, cell: (t) => badge(words[t.state] ?? t.state, t.state === 'Ongoing' ? 'quiet' : 'warn') },
  { title: 'Open for', value: (t) => t.age, cell: (t) => duration(Math.max(t.age, 0)), number: true },
  { title: 'Holds back', value: held, cell: holdsBack, number: true },
  { title: 'Partitions', value: (t) => t.partitions.map((p) => `${p.topic} ${p.partition}`).join(', '),
    cell: (t) => html`${t.partitions.slice(0, 3).map((p) => html`<div>${p.topic}, partition ${p.partition}</div>`)}
      ${t.partitions.length > 3 ? html`<div class="quiet">and ${count(t.partitions.length - 3)} more</div>` : nothing}` },
  { title: 'Producer', value: (t) => t.producer, number: true },
];

const endedColumns = [
  { title: 'Transactional id', value: (t) => t.id, cell: link },
  { title: 'Last transaction', value: (t) => words[t.state] ?? t.state },
  { title: 'Producer', value: (t) => t.producer, number: true },
];

/** A sentence of the node, in which the name of the transaction that it mentions is a link. */
export function withTransaction(text, transaction) {
  const id = transaction?.transactional_id;
  const at = id ? text.lastIndexOf(`transaction ${id}`) : -1;
  if (at < 0) return text;
  const from = at + 'transaction '.length;
  return html`${text.slice(0, from)}${link({ id })}${text.slice(from + id.length)}`;
}
