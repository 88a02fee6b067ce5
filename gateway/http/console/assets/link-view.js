// What the list of cluster links and the page of one link draw.
import { html, nothing } from './vendor/lit-html.js';
import { part } from './api.js';
import { badge, count, duration, plural } from './ui.js';

/** The lag in seconds from which a copy is shown as behind. The alert TroupeClusterLinkBehind has the same limit. */
const behind = 60;

const words = (state) => state.replace('-', ' ');
const seconds = (s) => (s === null ? '–' : duration(s * 1000));
const topicLink = (name) => html`<a href="/console/topics/${part(name)}">${name}</a>`;

/** Whether a link or one of its topics is known to do so. Without the source, the lag in records is unknown, and that in seconds grows. */
const keepsUp = ({ lag_records: records, lag_seconds: lag }) => records !== null && lag !== null && lag < behind;

/** The state of a link, or of one of its topics. The node's "following" only says what the link is meant to do. */
function stateOf(link, of = link) {
  if (of.state !== 'following') return of.state;
  if (link.state === 'paused') return 'paused';
  return link.problem_count && of.lag_records === null ? 'not-following' : of.state;
}

/** The colour of a link. It is green only if the link is known to keep up. */
function kind(link) {
  if (link.written || link.failed) return 'bad';
  const lags = link.topic_count > 0 && !keepsUp(link);
  return link.state !== 'following' || link.problem_count || lags ? 'warn' : 'good';
}

/** The picture of a link: its source, an arrow with its state and lag, and this cluster. */
export function flow(link) {
  const addresses = link.source.split(',');
  const copies = ['following', 'failed'].includes(stateOf(link));
  const records = link.lag_records === null ? 'an unknown number of records' : plural(link.lag_records, 'record');
  const lag = link.lag_seconds === null ? nothing : html`${seconds(link.lag_seconds)} and ${records} behind`;
  return html`<div class="flow" role="group" aria-label="From the source to this cluster">
    <div class="end"><span class="quiet">Source</span>
      <b title=${link.source}>${addresses[0]}${addresses.length > 1 ? html` <span class="quiet">+${addresses.length - 1}</span>` : nothing}</b>
      <code class="quiet">${link.source_cluster}</code></div>
    <div class="way ${kind(link)}">
      <div>${badge(words(stateOf(link)), kind(link))}</div>
      <div class="arrow ${copies ? '' : 'stopped'}"></div>
      <span class="quiet">${lag}</span>
    </div>
    <div class="end"><span class="quiet">This cluster</span><b>${plural(link.topic_count, 'topic')}</b><code class="quiet">${link.cluster}</code></div>
  </div>`;
}

/** What needs attention, the most urgent first. */
export function notices(link) {
  const command = (verb) => html`<code>troupe link ${verb} ${link.name}</code>`;
  const more = link.problem_count - link.problems.length;
  return html`
    ${link.written
      ? html`<div class="notice bad" role="alert"><b>The source takes writes</b> in ${plural(link.written, 'topic')} that this cluster has
          taken over, so the two diverge. If its producers are to stay there, run ${command('resume')}.
          Otherwise stop them, and run ${command('failback')}.</div>`
      : link.returned
        ? html`<div class="notice" role="status">The source is reachable. ${command('failback')} makes it follow this cluster.
            ${command('resume')} undoes the failover instead.</div>`
        : nothing}
    ${link.failed
      ? html`<div class="notice bad" role="status">${plural(link.failed, 'topic has', 'topics have')} failed. The link can't copy
          ${link.failed === 1 ? 'it' : 'them'} until you act.</div>`
      : nothing}
    ${link.state === 'paused' ? html`<div class="notice warn" role="status">Nothing is copied until ${command('resume')}.</div>` : nothing}
    ${(link.warnings ?? []).map((w) => html`<div class="notice warn" role="status">${w}</div>`)}
    ${link.consumers
      ? html`<div class="notice" role="status">These groups read in the cluster that does not take the producers:
          ${link.consumers.join(', ')}. ${command('status')} names their clients.</div>`
      : nothing}
    ${link.problem_count
      ? html`<div class="notice warn" role="status">The link retries after ${link.problem_count === 1 ? 'this problem' : 'these problems'}:
          <ul>${link.problems.map((p) => html`<li>${p}</li>`)}${more ? html`<li class="quiet">and ${count(more)} more</li>` : nothing}</ul></div>`
      : nothing}`;
}

function note(t) {
  if (t.failure) return t.failure;
  if (t.source) return `The source ${t.source.written ? 'takes writes, and ' : ''}has ${plural(t.source.ahead, 'offset')} more than at the failover.`;
  return t.open_transaction ? 'Waits for an open transaction in the source.' : '';
}

function lagBar(t, scale) {
  if (t.lag_seconds === null) return '–';
  return html`${seconds(t.lag_seconds)}<svg class="lag ${t.lag_seconds >= behind ? 'warn' : ''}" aria-hidden="true">
    <rect width="${Math.max(2, (100 * t.lag_seconds) / scale)}%" height="100%"></rect></svg>`;
}

/** The columns of a link's topics. A full bar is the largest lag, or the limit for being behind if that is larger. */
export function topicColumns(link) {
  const scale = link.topics.reduce((longest, t) => Math.max(longest, t.lag_seconds ?? 0), behind);
  const state = (t) => stateOf(link, t);
  const colour = (t) => (t.state === 'failed' ? 'bad' : state(t) === 'following' && keepsUp(t) ? 'good' : 'warn');
  return [
    // A topic without partitions has failed before its copy was created.
    { title: 'Topic', value: (t) => t.topic, cell: (t) => html`<span class="first">${t.partitions ? topicLink(t.topic) : t.topic}</span>` },
    { title: 'State', value: (t) => words(state(t)), cell: (t) => badge(words(state(t)), colour(t)) },
    { title: 'Partitions', value: (t) => t.partitions, cell: (t) => t.partitions || '–', number: true },
    { title: 'Lag in records', value: (t) => t.lag_records ?? -1, cell: (t) => count(t.lag_records), number: true },
    { title: 'Behind', value: (t) => t.lag_seconds ?? -1, cell: (t) => lagBar(t, scale), number: true },
    { title: 'Note', value: note, cell: (t) => html`<div class="sentence ${t.failure || t.source?.written ? 'bad' : ''}">${note(t)}</div>`, rare: true },
  ];
}

/** How many partitions of a fork are listed. */
const listedOffsets = 12;

function offsets({ from }) {
  if (!from) return 'any of its records';
  const listed = from.slice(0, listedOffsets).map((offset, partition) => `${partition}:${offset}`).join(' ');
  return `from partition:offset ${listed}${from.length > listedOffsets ? ` and ${count(from.length - listedOffsets)} more` : ''}`;
}

/** The columns of the forks in which failbacks have kept records. */
export const forkColumns = [
  { title: 'Fork of a failback', value: (f) => f.fork, cell: (f) => topicLink(f.fork) },
  { title: 'Has the records of', value: (f) => f.topic },
  { title: 'The other cluster may lack', cell: offsets },
];
