import { html, nothing } from '../../vendor/lit-html.js';
import { api } from '../../api.js';
import { confirm } from '../../dialog.js';
import { badge, bytes, count, plural, table } from '../../ui.js';
import { reassign } from '../reassignments.js';
import { deleteRecords } from './delete-records.js';
import { TopicPage } from './topic.js';

export default class Partitions extends TopicPage {
  body() {
    const t = this.topic;
    if (!t) return nothing;
    const move = async (p) => (await reassign(this.name, p)) && this.summarize();
    const button = (p) => html`<button @click=${() => move(p)} aria-label="Reassign partition ${p.partition}">Reassign…</button>`;
    return html`
      ${this.throughput.view()}
      ${table(this, t.parts, [...columns, { title: '', cell: button, number: true }])}
      ${t.internal ? nothing : html`<div class="bar"><button @click=${() => this.add()}>Add partitions</button>
        <button class="danger" @click=${async () => (await deleteRecords(this, t.partitions)) && this.summarize()}
          >Delete records…</button></div>`}`;
  }

  async add() {
    const now = this.topic.partitions;
    const added = await confirm({
      title: 'Add partitions',
      text: html`<p>More members of a group can read at the same time. From then on, most keys belong to other partitions than before:
          records of a key that were written before and after the change can be read out of order.</p>
        <label class="field"><span>New partition count</span>
          <input name="partitions" type="number" required min=${now + 1}>
          <small>There are ${now} now. Partitions can't be removed.</small></label>`,
      button: 'Add partitions',
      act: async (given) => {
        const to = Number(given.get('partitions'));
        await api(this.at + '/partitions', { body: { partitions: to } });
        return `${this.name} has ${plural(to, 'partition')}.`;
      },
    });
    if (added) this.summarize();
  }
}

const columns = [
  { title: 'Partition', value: (p) => p.partition, cell: (p) => html`<a title="Show its records"
      href="${location.pathname.replace(/\/partitions$/, '')}?partition=${p.partition}">${p.partition}</a>` },
  { title: 'Leader', value: (p) => p.leader, cell: (p) => (p.leader < 0 ? badge('none', 'bad') : `node ${p.leader}`) },
  { title: 'Replicas', value: (p) => p.replicas.join(', ') },
  { title: 'ISR', value: (p) => p.replicas.filter((r) => !p.in_sync.includes(r)).length,
    cell: (p) => {
      const late = p.replicas.filter((r) => !p.in_sync.includes(r));
      return html`${p.replicas.filter((r) => p.in_sync.includes(r)).join(', ')} ${late.length ? badge(`without ${late.join(', ')}`, 'warn') : nothing}`;
    } },
  { title: 'Start offset', value: (p) => p.start, cell: (p) => count(p.start), number: true },
  { title: 'End offset', value: (p) => p.end, cell: (p) => count(p.end), number: true },
  { title: 'Size', value: (p) => p.bytes, cell: (p) => bytes(p.bytes), number: true },
  { title: 'Local start', value: (p) => p.tier?.local_start ?? '', cell: (p) => count(p.tier?.local_start), number: true, rare: true },
  { title: 'Remote size', value: (p) => p.tier?.remote_bytes ?? '', cell: (p) => bytes(p.tier?.remote_bytes), number: true, rare: true },
  { title: 'To upload', value: (p) => p.tier?.backlog_bytes ?? '', cell: (p) => bytes(p.tier?.backlog_bytes), number: true, rare: true },
];
