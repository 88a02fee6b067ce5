import { html, nothing } from '../vendor/lit-html.js';
import { api } from '../api.js';
import { attention } from '../attention.js';
import { connect } from '../connect.js';
import { withManual } from '../manual.js';
import { Page } from '../page.js';
import { Throughput } from '../throughput.js';
import { badge, bytes, count, duration, figure, plural, table } from '../ui.js';
import { balance, changeNode, electLeaders } from './cluster-changes.js';
import { moves } from './reassignments.js';

/** The state of the cluster: what needs attention first, then figures, throughput, and the nodes. */
export default class Cluster extends Page {
  title = 'Cluster';
  every = 2000;
  throughput = new Throughput('throughput');
  consumers = attention(this);
  /** Nodes that are being drained or removed, as they were when this page first saw that. */
  leaving = new Map();

  async load(signal) {
    const cluster = await api('cluster', { signal });
    const empty = cluster.topics === cluster.internal_topics;
    if (!cluster.partial) await this.throughput.load(signal);
    this.listeners = empty ? this.listeners ?? (await api('connect', { signal })) : undefined;
    this.cluster = cluster;
    this.follow();
  }

  /** Remembers where the changes of nodes began, to show their progress. */
  follow() {
    for (const n of this.cluster.nodes) {
      if (!n.draining && !n.leaving) this.leaving.delete(n.id);
      else if (!this.leaving.has(n.id) || this.leaving.get(n.id).leaving !== n.leaving) this.leaving.set(n.id, n);
    }
  }

  actions() {
    if (!this.cluster || this.cluster.partial || this.cluster.nodes.length < 2) return nothing;
    return html`<button @click=${() => balance(this)}>Balance</button><button @click=${() => electLeaders(this)}>Elect preferred leaders</button>`;
  }

  view(stale) {
    const c = this.cluster;
    return html`
      ${stale ? nothing : this.attention()}
      ${this.figures()}
      ${this.listeners ? connect(this, this.listeners, c.partial ? 'Connect a client' : 'No topics yet: connect a client') : c.partial ? nothing : this.throughput.view()}
      <h2>Nodes</h2>
      ${table(this, c.nodes, this.columns(stale))}
      ${c.moves.length ? html`<h2>Reassignments in progress</h2>${moves(this, c.moves)}` : nothing}
      <p class="quiet">Cluster <code>${c.cluster}</code>.
        ${c.hidden_topics ? `The figures include ${plural(c.hidden_topics, 'topic')} that you may not describe.` : ''}
        ${c.voters.length ? `Voters of the metadata log: ${c.voters.length === 1 ? 'node' : 'nodes'} ${c.voters.join(', ')}.` : ''}</p>`;
  }

  figures() {
    const c = this.cluster;
    const alive = c.nodes.filter((n) => n.state === 'alive').length;
    const sized = c.nodes.filter((n) => n.bytes >= 0);
    const size = bytes(sized.reduce((sum, n) => sum + n.bytes, 0));
    const topics = c.topics - c.internal_topics;
    const partitions = c.partitions - c.internal_partitions;
    return html`<div class="figures">
      ${alive < c.nodes.length ? figure(`${alive} of ${c.nodes.length}`, 'nodes alive', { kind: 'bad' }) : figure(count(alive), alive === 1 ? 'node' : 'nodes')}
      ${figure(count(topics), topics === 1 ? 'topic' : 'topics', { path: '/topics' })}
      ${c.internal_partitions
        ? figure(html`${count(partitions)} <small class="quiet">+ ${count(c.internal_partitions)} internal</small>`, 'partitions')
        : figure(count(partitions), partitions === 1 ? 'partition' : 'partitions')}
      ${sized.length && sized.length < c.nodes.length
        ? figure(size, `on disk, ${sized.length} of ${c.nodes.length} nodes`) : figure(sized.length ? size : '–', 'on disk, all replicas')}
      ${figure(this.throughput.rate('bytes_in'), 'produced')}
      ${figure(this.throughput.rate('bytes_out'), 'consumed')}
    </div>`;
  }

  /** What needs attention in the nodes and partitions: [kind, text] each. */
  notes() {
    const c = this.cluster;
    const notes = (c.faults ?? []).map((f) => [kindOf(f), html`${sentence(f.text)} <span class="quiet">${sentence(f.remedy)}</span>`]);
    for (const n of c.nodes) {
      if (n.draining || n.leaving) notes.push(['warn', this.progress(n)]);
      const free = n.metrics?.troupe_directory_free_bytes;
      const total = n.metrics?.troupe_directory_total_bytes;
      if (total > 0 && free / total < 0.1) notes.push(['warn', `Node ${n.id} has only ${bytes(free)} of disk space left.`]);
      if (n.open_listeners?.length) notes.push(['warn', `Node ${n.id}: other machines can connect without authentication to ${n.open_listeners.join(', ')}.`]);
    }
    for (const id of c.voters.filter((id) => !c.nodes.some((n) => n.id === id) && !this.leaving.has(id))) {
      notes.push(['warn', `Node ${id} is a voter of the metadata log, but is not registered with the cluster. Its log may say why.`]);
    }
    for (const [id, n] of this.leaving) {
      if (n.leaving && !c.nodes.some((now) => now.id === id)) notes.push(['good', `Node ${id} has left the cluster. It can be stopped, and its data directory deleted.`]);
    }
    for (const r of c.rack_risks ?? []) {
      const topics = `${plural(r.topics.length, 'topic')} (${r.topics.slice(0, 5).join(', ')}${r.topics.length > 5 ? ', …' : ''})`;
      const lost = [r.metadata && 'the metadata log', r.topics.length > 0 && topics].filter(Boolean).join(' and ');
      notes.push(['warn', `Without rack ${r.rack}, no majority of replicas would be left for ${lost}.`]);
    }
    return notes;
  }

  /** What an operator should look at first. */
  attention() {
    const c = this.cluster;
    const notes = [...this.notes(), ...this.consumers.notes()];
    if (!notes.length && c.partial) return html`<div class="notice">This page covers what your ACLs allow. Sizes and throughput need Describe on the cluster.</div>`;
    if (!notes.length) return html`<div class="notice good">All partitions have a leader and a full ISR. Of the groups and transactions that you may see, none is falling behind or blocks consumers.</div>`;
    const worst = ['bad', 'warn'].find((kind) => notes.some(([k]) => k === kind)) ?? '';
    return html`<div class="notice ${worst}" role="status">
      ${notes.length === 1 ? notes[0][1] : html`<ul>${notes.map(([, text]) => html`<li>${text}</li>`)}</ul>`}
      ${c.troubled.length ? html`<details><summary>Which partitions</summary>${c.troubled.map((p) => html`
        <div><a href="/console/topics/${encodeURIComponent(p.topic)}/partitions">${p.topic}</a>, partition ${p.partition}:
          ${p.leader < 0 ? 'no leader' : `node ${p.replicas.filter((r) => !p.in_sync.includes(r)).join(', ')} is not in the ISR`}</div>`)}
        ${c.more_troubled ? html`<div>and ${count(c.more_troubled)} more</div>` : nothing}</details>` : nothing}
    </div>`;
  }

  /** How far the drain or the decommission of a node is. */
  progress(n) {
    const before = this.leaving.get(n.id);
    const bar = (done, all) => html`<progress max=${all || 1} value=${done} aria-label="Progress of node ${n.id}"></progress>`;
    if (this.cluster.partial) return `Node ${n.id} is ${n.leaving ? 'leaving the cluster' : 'being drained'}. Its progress needs Describe on the cluster.`;
    if (n.leaving) return html`Node ${n.id} is leaving the cluster: ${plural(n.replicas, 'replica')} to move. ${bar(before.replicas - n.replicas, before.replicas)}`;
    if (!n.leads) return `Node ${n.id} is drained: it leads no partitions, and can be stopped without an effect on clients. Partitions with fewer than three replicas, or whose min.insync.replicas needs all, are the exception.`;
    if (n.alone === n.leads) return `Node ${n.id} is drained, except for ${plural(n.alone, 'partition')} without another replica. Clients can't use them while it is stopped.`;
    return html`Node ${n.id} is being drained: it still leads ${plural(n.leads, 'partition')}. ${bar(before.leads - n.leads, before.leads)}`;
  }

  /** The state in the words of `troupe cluster status`. It is green only for a node without a fault that is in full use. */
  state(n) {
    const change = n.leaving ? ', leaving' : n.draining ? ', draining' : '';
    if (n.state !== 'alive') return badge(n.state + change, 'bad');
    const fault = this.cluster.faults?.find((f) => f.node === n.id);
    return html`${badge(n.state + change, fault || change ? 'warn' : 'good')}
      ${fault ? badge(fault.cause.replaceAll('_', ' '), kindOf(fault)) : nothing}`;
  }

  columns(stale) {
    const now = this.since / 1000;
    const metric = (n, name) => n.metrics?.[name];
    return [
      { title: 'Node', value: (n) => n.id, cell: (n) => html`${n.id} ${n.id === this.cluster.controller ? badge('controller') : nothing}` },
      { title: 'State', value: (n) => n.state, cell: (n) => (stale ? badge('unknown') : this.state(n)) },
      { title: 'Address', value: (n) => addresses(n).join(' '), cell: (n) => addresses(n).map((a) => html`<div class="mono line">${a}</div>`) },
      { title: 'Rack', value: (n) => n.rack ?? '', rare: true },
      { title: 'Leaders', value: (n) => n.leads, cell: (n) => count(n.leads), number: true },
      { title: 'Replicas', value: (n) => n.replicas, cell: (n) => count(n.replicas), number: true },
      { title: 'Data', value: (n) => n.bytes, cell: (n) => bytes(n.bytes), number: true },
      { title: 'Disk free', value: (n) => metric(n, 'troupe_directory_free_bytes') ?? -1, cell: (n) => bytes(metric(n, 'troupe_directory_free_bytes')), number: true },
      { title: 'Memory', value: (n) => metric(n, 'process_resident_memory_bytes') ?? -1, cell: (n) => bytes(metric(n, 'process_resident_memory_bytes')), number: true },
      { title: 'Uptime', value: (n) => -(metric(n, 'process_start_time_seconds') ?? 0),
        cell: (n) => (n.metrics ? duration(Math.max(now - metric(n, 'process_start_time_seconds'), 0) * 1000) : '–'), number: true },
      ...(this.cluster.partial || this.cluster.nodes.length < 2 ? []
        : [{ title: '', cell: (n) => html`<button @click=${() => changeNode(this, n)} aria-label="Change node ${n.id}">Change…</button>` }]),
    ];
  }
}

const addresses = (n) => Object.values(n.listeners ?? {}).map((a) => `${a.host}:${a.port}`);
const kindOf = (fault) => (fault.severity === 'problem' ? 'bad' : 'warn');

/** Makes a sentence of a fault's text or remedy, in which commands are between backticks. */
const sentence = (text) => `${text[0].toUpperCase()}${text.slice(1)}.`.split('`').map((part, i) => (i % 2 ? html`<code>${part}</code>` : withManual(part)));
