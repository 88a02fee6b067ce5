import { html, nothing } from '../vendor/lit-html.js';
import { api, part } from '../api.js';
import { Page } from '../page.js';
import { confirm, Loss } from '../dialog.js';
import { bytes, table } from '../ui.js';
import { balance } from './cluster-changes.js';

export default class Reassignments extends Page {
  title = 'Reassignments';
  every = 2000;

  async load(signal) {
    this.cluster = await api('cluster', { signal });
  }

  actions() {
    return !this.cluster || this.cluster.partial ? nothing : html`<button @click=${() => balance(this)}>Balance</button>`;
  }

  view() {
    if (this.cluster.partial) return html`<div class="notice">Reassignments need Describe on the cluster.</div>`;
    return html`${moves(this, this.cluster.moves, { search: 'Search reassignments', empty: 'No reassignment is in progress.' })}
      <p class="quiet">To move a partition or to change its replication factor, open its <a href="/console/topics">topic</a> and choose
        Reassign on the Partitions tab. <a href="/console/configs?find=throttled.rate">Throttles</a> limit how fast replicas are copied.</p>`;
  }
}

/** The table of the reassignments in progress. */
export const moves = (page, all, options) => table(page, all, [
  { title: 'Partition', value: (m) => `${m.topic}-${m.partition}`,
    cell: (m) => html`<a href="/console/topics/${part(m.topic)}/partitions">${m.topic}</a>-${m.partition}` },
  { title: 'To', value: (m) => m.adding?.join(', ') ?? '' },
  { title: 'From', value: (m) => m.removing?.join(', ') ?? '' },
  { title: 'Copied', value: (m) => m.copied, number: true,
    cell: (m) => (m.size ? html`<progress max=${m.size} value=${m.copied}></progress> ${bytes(m.copied)} of ${bytes(m.size)}` : '–') },
  { title: '', number: true, cell: (m) => html`<button @click=${() => cancel(page, m)} aria-label="Cancel ${m.topic}-${m.partition}">Cancel…</button>` },
], options);

async function cancel(page, m) {
  if (await confirm({
    title: `Cancel the reassignment of ${m.topic}-${m.partition}?`,
    text: html`<p>The partition keeps the replicas that it had before, and what was copied so far is deleted. If the cluster has begun this
      move by itself, it may begin it again.</p>`,
    button: 'Keep the old replicas',
    act: async () => {
      await api(`reassignments/${part(m.topic)}/${m.partition}`, { method: 'DELETE' });
      return `The reassignment of ${m.topic}-${m.partition} is cancelled.`;
    },
  })) page.reload();
}

/** Asks for the new replicas of a partition, and returns whether its reassignment has begun. */
export const reassign = (topic, p) => confirm({
  title: `Reassign ${topic}-${p.partition}`,
  text: html`<p>New replicas are copied before old ones are deleted, and the partition stays available.</p>
    <label class="field"><span>Nodes</span>
      <input name="replicas" required autocomplete="off" pattern=" *\\d+( *, *\\d+)* *" title="Node ids, separated by commas" value=${p.replicas.join(', ')}>
      <small>The first is the preferred leader. Their number is the replication factor.</small></label>`,
  button: 'Reassign',
  act: async (given, accepted) => {
    const replicas = given.get('replicas').split(',').map(Number);
    if (replicas.length < p.replicas.length && !accepted) {
      throw new Loss(`This lowers the number of replicas from ${p.replicas.length} to ${replicas.length}. With fewer than three, `
        + 'the loss of one node takes the partition offline, and can lose its records.', true, 'Lower the replication factor');
    }
    await api(`reassignments/${part(topic)}/${p.partition}`, { body: { replicas } });
    return `${topic}-${p.partition} is being reassigned to ${replicas.join(', ')}.`;
  },
});
