import { html, nothing } from '../vendor/lit-html.js';
import { api, part } from '../api.js';
import { Page } from '../page.js';
import { badge, bytes, count, duration, figure, table, tabs } from '../ui.js';

/** Who causes the load of the cluster, and which mistakes they make. */
export default class Top extends Page {
  title = 'Top';
  every = 1000;

  async load(signal) {
    const order = orders.get(this.query('sort').replace(/^-/, '')) ?? 'bytes';
    this.top = await api(`top?rows=${listed}&sort=${order}`, { signal });
  }

  view() {
    const { ready, missing, findings, slow, total, active_clients: clients } = this.top;
    const shown = Object.hasOwn(views, this.query('view')) ? this.query('view') : 'clients';
    const measured = (text) => (ready ? text : '–');
    return html`
      ${missing.length ? html`<div class="notice warn" role="status">The figures lack nodes that did not respond: ${missing.join(', ')}.</div>` : nothing}
      <div class="figures">
        ${figure(measured(count(clients)), 'active clients')} ${figure(measured(speed(total.bytes_in)), 'in')}
        ${figure(measured(speed(total.bytes_out)), 'out')} ${figure(measured(rate(total.requests)), 'requests/s')}
        ${figure(measured(rate(total.errors)), 'errors/s', { kind: ready && total.errors ? 'warn' : '' })}
      </div>
      ${[...new Set(findings.map((f) => f.kind))].map((kind) => mistake(findings.filter((f) => f.kind === kind)))}
      ${slow.length ? html`<h2>Where slow requests spend their time</h2>${table(this, slow, slowColumns)}` : nothing}
      ${tabs(Object.entries(views).map(([name, [title]]) => [title, `/top?view=${name}`, name === shown]))}
      ${table(this, this.top[shown], views[shown][1], { search: `Search ${shown}`, empty: ready ? `No ${shown} were active.` : 'Measuring…' })}
      <div class="quiet">${ready ? 'Averages of the last 5 seconds.' : 'The first measurement takes 5 seconds.'}
        ${this.top[shown].length === listed ? `Only the busiest ${listed} are listed.` : nothing}</div>`;
  }
}

const listed = 500;
/** The nodes' order for a column, so that its largest rows are among those listed. */
const orders = new Map([['Records/s', 'records'], ['Records in/s', 'records'], ['Requests/s', 'requests'], ['Errors/s', 'errors'], ['Throttled', 'throttled']]);

const rate = (n) => count(n < 10 ? Math.round(n * 10) / 10 : Math.round(n));
const speed = (n) => `${bytes(Math.round(n))}/s`;
const column = (title, field, format) => ({ title, value: (r) => r[field], cell: (r) => format(r[field]), number: true });

const mistake = (all) => html`<div class="notice warn">
  ${all.map((f) => html`<div>${f.text}</div>`)}
  <div class="quiet">${all[0].remedy}</div>
</div>`;

const stages = { quota_ms: 'Quota', queue_ms: 'Queue', disk_ms: 'Disk', replication_ms: 'Replication' };
const isLongest = (node, stage) => Object.keys(stages).every((other) => node[stage] >= node[other]);
const slowColumns = [
  { title: 'Node', cell: (n) => n.node },
  { title: 'Requests/s over 100 ms', cell: (n) => rate(n.requests), number: true },
  ...Object.entries(stages).map(([stage, title]) => ({
    title, cell: (n) => (isLongest(n, stage) ? badge(duration(n[stage]), 'warn') : duration(n[stage])), number: true,
  })),
];

const speeds = [column('In', 'bytes_in', speed), column('Out', 'bytes_out', speed)];
const traffic = [...speeds, column('Records in/s', 'records_in', rate), column('Records out/s', 'records_out', rate)];
const usage = [
  ...speeds,
  column('Records/s', 'records_in', rate),
  column('Batch', 'batch_records', (n) => (n ? rate(n) : '–')),
  column('Requests/s', 'requests', rate),
  column('Errors/s', 'errors', (n) => (n ? badge(rate(n), 'bad') : '0')),
  column('Throttled', 'throttled', (n) => (n ? badge(`${Math.round(100 * n)} %`, 'warn') : '–')),
];
const topic = { title: 'Topic', value: (t) => t.topic, cell: (t) => html`<a href="/console/topics/${part(t.topic)}">${t.topic}</a>` };
const details = (c) => [c.user, c.address, c.protocol, `${c.library} ${c.version}`.trim()].filter(Boolean).join(' · ');
const client = { title: 'Client', value: (c) => `${c.id} ${details(c)}`, cell: (c) => html`${c.id || 'unnamed'}<div class="quiet">${details(c)}</div>` };

const views = {
  clients: ['Clients', [client, ...usage]],
  users: ['Users', [{ title: 'User', value: (u) => u.user }, column('Clients', 'clients', count), ...usage]],
  topics: ['Topics', [topic, ...traffic]],
  partitions: ['Partitions', [topic, column('Partition', 'partition', String), column('Node', 'node', String), ...traffic]],
};
