import { html, nothing } from '../vendor/lit-html.js';
import { api, part } from '../api.js';
import { chart } from '../chart.js';
import { Page } from '../page.js';
import { count, events, figure, numbers, panel, plural, table } from '../ui.js';
import { remove, uncommittedNote, words } from './groups.js';
import { givenUp, queueFigures, queuePartitions, redriveButton } from './queue.js';
import { withTransaction } from './transactions.js';

/** A group of any type: its lag and the reasons, its members, and what happened to it. */
export default class Group extends Page {
  title = this.params.name;
  every = 5000;

  async load(signal) {
    const path = `groups/${part(this.params.name)}`;
    // The reasons take a second to measure. Until they are there for the first time, the members are shown.
    const story = api(`${path}/why`, { signal }).then(
      (story) => Object.assign(this, { story, failure: undefined }),
      (failure) => Object.assign(this, { story: undefined, failure }),
    );
    this.group = await api(path, { signal });
    if (this.story || this.failure) await story;
    else story.then(() => signal.aborted || this.update());
  }

  close() {
    this.closed = true;
  }

  crumbs() {
    return [['Groups', '/groups']];
  }

  actions() {
    if (!this.group) return nothing;
    return html`${redriveButton(this, this.story?.queue)}
      <a class="button" href="/console/groups/${part(this.params.name)}/reset">Reset offsets</a>
      ${this.group.state === 'Stable' || this.group.members.length || this.group.members_hidden ? nothing : html`<button class="danger" @click=${() => remove(this, this.params.name, this.group.type)}>Delete</button>`}`;
  }

  view() {
    const { group: g, story } = this;
    const v = story?.verdict;
    const lag = !v || (story.partial ? v.unknown_partitions === story.partitions.length : v.reason === 'unknown') ? undefined : v.lag;
    return html`
      ${v ? this.verdict(v) : nothing}
      ${g.missing_topics ? html`<div class="notice warn">Topics of its topology are missing: ${g.missing_topics.join(', ')}</div>` : nothing}
      ${story?.queue ? queueFigures(this, story.queue) : g.type === 'share' ? nothing : html`<div class="figures">
        ${figure(`${lag !== undefined && (story.partial || v.unknown_partitions) ? '≥ ' : ''}${count(lag)}`, lag === 1 ? 'record behind' : 'records behind', { kind: v?.problem ? 'warn' : '' })}
        ${figure(perSecond(v?.committed_per_s), 'records read')}
        ${figure(perSecond(v?.produced_per_s), v?.produced_sampled ? 'records arriving, in a sample of 1 s' : 'records arriving')}
        ${figure(g.members_hidden ? '–' : count(g.members.length), g.members.length === 1 ? 'member' : 'members')}
        ${figure(words(g.state), `${g.type} protocol${g.assignor ? `, ${g.assignor}` : ''}`)}
        ${figure(`Node ${g.coordinator}`, 'coordinates the group')}
      </div>`}
      ${story ? this.progress(story, lag) : this.failure ? html`<div class="notice warn" role="alert">The lag is not known: ${this.failure.message}</div>` : html`<div class="empty" aria-busy="true">Measuring the lag…</div>`}
      <h2>Members</h2>
      ${table(this, g.members, g.type === 'streams' ? threadColumns : memberColumns, { empty: g.members_hidden ? 'The members are shown only with permission to describe all topics of the group.'
        : g.type === 'share' ? 'No Kafka clients. Workers that use NATS, HTTP or the Go SDK are only counted.'
        : 'No members. Consumers that join the group continue at the committed offsets.' })}
      ${story && !story.partial
        ? html`<h2>What happened</h2>
          ${events(story.events.map((e) => [Date.parse(e.at), e.text]), `Nothing since node ${g.coordinator} began to coordinate the group.`)}`
        : nothing}`;
  }

  progress(story, lag) {
    const points = (story.lags ?? []).flatMap((l) => [[l.from, l.lag], [l.to, l.lag]]);
    if (lag !== undefined && !story.verdict.unknown_partitions) points.push([this.since, lag]);
    return html`
      ${story.partial ? nothing : panel('Lag in the last hour', html`<div class="body">${chart([{ name: 'records behind', points }], (n) => count(Math.round(n)), 10)}</div>`)}
      <h2>Partitions</h2>
      ${story.queue ? queuePartitions(this, story.queue) : table(this, story.partitions, partitionColumns, { sort: '-Lag', empty: story.partial ? 'None that you have permission to describe.'
        : 'The group has committed no offsets, and no partitions are assigned.' })}`;
  }

  verdict(v) {
    const failed = givenUp(this.story);
    const kind = v.problem || v.lost || failed ? 'warn' : ['no lag', 'keeping up', 'catching up'].includes(v.reason) && !v.unknown_partitions ? 'good' : '';
    return html`<div class="notice ${kind}" role="status">The group ${withTransaction(v.why, v.transaction)}. ${failed}
      ${v.uncommitted_partitions
        ? html`<div class="quiet">The lag includes ${plural(v.uncommitted_lag, 'record')} in ${plural(v.uncommitted_partitions, 'partition')}
            without a committed offset. ${uncommittedNote}</div>`
        : nothing}</div>`;
  }
}

const perSecond = (n = -1) => (n < 0 ? '–' : `${n < 10 ? Number(n.toPrecision(2)) : count(Math.round(n))}/s`);

const partitionColumns = [
  { title: 'Topic', value: (p) => p.topic, cell: (p) => html`<a class="line" href="/console/topics/${part(p.topic)}">${p.topic}</a>` },
  { title: 'Partition', value: (p) => p.partition, number: true },
  { title: 'Committed', value: (p) => p.committed, cell: (p) => (p.committed < 0 ? html`<span class="quiet">none</span>` : count(p.committed)), number: true },
  { title: 'End', value: (p) => p.end, cell: (p) => count(p.end), number: true },
  { title: 'Lag', value: (p) => p.lag, cell: (p) => count(p.lag), number: true },
  { title: 'Lost', value: (p) => p.lost ?? '', cell: (p) => count(p.lost ?? 0), number: true, rare: true },
  { title: 'Reads', value: (p) => p.committed_per_s, cell: (p) => perSecond(p.committed_per_s), number: true },
  { title: 'Why it lags', value: (p) => p.why ?? '', cell: (p) => html`<div class="sentence">${p.why ? reason(p) : html`<span class="quiet">No lag.</span>`}</div>` },
];

/** The reason for a lag, with the client instead of the id of its member. */
function reason(p) {
  const text = p.why.replace(`${p.member} (client ${p.client} at ${p.host})`, `the client ${p.client} at ${address(p.host)}`);
  return withTransaction(`${text[0].toUpperCase()}${text.slice(1)}.`, p.transaction);
}

const address = (host = '') => host.replace(/^\//, '');

const memberColumns = [
  { title: 'Client', value: (m) => m.client },
  { title: 'Host', value: (m) => address(m.host) },
  { title: 'Assigned', value: (m) => m.assigned.map((a) => a.topic).join(' '),
    cell: (m) => (m.assigned.length ? m.assigned.map((a) => html`<div>${a.topic}: ${numbers(a.partitions)}</div>`) : html`<span class="quiet">nothing</span>`) },
  { title: 'Instance', value: (m) => m.instance ?? '', rare: true },
  { title: 'Member id', value: (m) => m.id, cell: (m) => html`<span class="mono">${m.id}</span>` },
];

const threadColumns = [
  ...memberColumns,
  { title: 'Active tasks', value: (m) => m.thread.active_tasks.join(', ') },
  { title: 'Standby tasks', value: (m) => m.thread.standby_tasks.join(', ') },
  { title: 'Endpoint', value: (m) => m.thread.endpoint ?? '', rare: true },
];
