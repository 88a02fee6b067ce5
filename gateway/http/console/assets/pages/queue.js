// The page of a share group. Its data is loaded by group.js.
import { html, nothing } from '../vendor/lit-html.js';
import { api, part } from '../api.js';
import { confirm } from '../dialog.js';
import { count, figure, plural, table } from '../ui.js';
import { withTransaction } from './transactions.js';

/** How many dead letters have not been sent back, in words. */
export const waitingLetters = ({ waiting, exact }) => `${exact ? '' : 'up to '}${plural(waiting, 'dead letter')} to send back`;

/** What to add to the verdict on a queue, which is about its lag. A queue has none if all its jobs have failed. */
export function givenUp({ queue: q, dead_letters: letters }) {
  if (letters?.waiting) return `It has ${waitingLetters(letters)}.`;
  if (q?.total.dead_lettered && !letters) return `It has written ${plural(q.total.dead_lettered, 'dead letter')}. How many of them wait is not known.`;
  return q?.drops && q.total.dropped ? `It has dropped ${plural(q.total.dropped, 'record')}.` : '';
}

/** The figures, with what has become of the records that were given up. */
export function queueFigures(page, q) {
  const t = q.total;
  const letters = page.story.dead_letters;
  const workers = q.members + q.workers;
  const unknown = q.partial || q.verdict.unknown_partitions ? '≥ ' : '';
  return html`
    <div class="figures">
      ${figure(unknown + count(t.waiting), 'waiting', { kind: q.verdict.problem ? 'warn' : '' })}
      ${figure(count(t.locked), 'locked by workers')}
      ${figure(count(t.retrying), 'retrying')}
      ${t.blocked ? figure(count(t.blocked), 'behind their key') : nothing}
      ${t.dying ? figure(count(t.dying), 'waiting for their dead letter', { kind: 'warn' }) : nothing}
      ${q.drops ? nothing : figure(`${letters?.exact === false ? '≤ ' : ''}${count(letters?.waiting)}`,
        letters?.waiting === 1 ? 'dead letter waits' : 'dead letters wait', { kind: letters?.waiting ? 'warn' : '' })}
      ${figure(count(t.dead_lettered), 'dead-lettered in all', { path: q.dead_letter_topic && `/topics/${part(q.dead_letter_topic)}` })}
      ${t.dropped ? figure(count(t.dropped), 'dropped in all', { kind: 'warn' }) : nothing}
      ${t.expiring ? figure(count(t.expiring), 'close to their retention', { kind: 'warn' }) : nothing}
      ${t.lost ? figure(count(t.lost), 'deleted unfinished', { kind: 'warn' }) : nothing}
      ${figure(count(workers), `${workers === 1 ? 'worker' : 'workers'}${q.workers ? `, ${count(q.workers)} over NATS, HTTP or Go` : ''}`)}
    </div>
    ${q.drops
      ? html`<div class="notice ${t.dropped ? 'warn' : ''}">The group has no dead-letter topic, so it drops the records that are rejected or fail too
          often. Set <code>errors.deadletterqueue.topic.name</code> with <code>troupe group alter</code>.</div>`
      : nothing}
    ${page.redrive ? redriveNotice(page.redrive) : nothing}`;
}

export const queuePartitions = (page, q) => table(page, q.partitions, columns, {
  sort: '-Waiting', empty: q.partial ? 'None that you have permission to describe.' : 'The group has not read any partition yet.' });

const number = (title, field) => ({ title, value: (p) => p[field], cell: (p) => count(p[field]), number: true });
const rare = (title, field) => ({ ...number(title, field), value: (p) => p[field] || '', rare: true });

const columns = [
  { title: 'Topic', value: (p) => p.topic, cell: (p) => html`<a class="line" href="/console/topics/${part(p.topic)}">${p.topic}</a>` },
  number('Partition', 'partition'),
  number('Start', 'start'),
  number('Waiting', 'waiting'),
  number('Locked', 'locked'),
  number('Retrying', 'retrying'),
  rare('Behind their key', 'blocked'),
  rare('Dying', 'dying'),
  number('Dead-lettered', 'dead_lettered'),
  rare('Dropped', 'dropped'),
  rare('Lost', 'lost'),
  { title: 'Why it lags', value: (p) => p.why ?? '', cell: (p) => html`<div class="sentence">${reason(p)}</div>` },
];

function reason(p) {
  if (!p.why) return html`<span class="quiet">${p.lag < 0 ? 'Its leader did not respond.' : 'No lag.'}</span>`;
  return withTransaction(`${p.why[0].toUpperCase()}${p.why.slice(1)}.`);
}

export const redriveButton = (page, q) => (q?.dead_letter_topic
  ? html`<button ?disabled=${page.redrive?.running} @click=${() => redrive(page, q)}>Send dead letters back</button>`
  : nothing);

/** Sends the dead letters back after a question. Each response has the plan for the next request. Leaving the page stops that. */
async function redrive(page, q) {
  const letters = page.story.dead_letters;
  const agreed = await confirm({
    title: `Send the dead letters of ${q.group} back?`,
    text: html`<p>The records that its letters in ${q.dead_letter_topic} point to are delivered again, only to this group, with all their attempts.
      Letters that were sent back before are left out.</p>
      <p>${letters ? `The group has ${waitingLetters(letters)}.` : 'How many letters wait is not known.'}</p>`,
    button: 'Send back',
    act: async () => {},
  });
  if (!agreed) return;
  const run = page.redrive = { running: true, sent: 0, gone: 0, goneRecords: [], examined: 0, remaining: 0 };
  page.update();
  try {
    for (let plan = {}; run.running && !page.closed;) {
      const step = await api(`groups/${part(q.group)}/redrive`, { body: plan });
      plan = step.next;
      Object.assign(run, { sent: run.sent + step.sent, gone: run.gone + step.gone, examined: run.examined + step.examined,
        goneRecords: [...run.goneRecords, ...step.gone_records].slice(0, namedGone), remaining: step.remaining, waiting: step.waiting,
        running: step.remaining > 0 });
      page.update();
      if (step.waiting) await new Promise((resolve) => setTimeout(resolve, 1000));
    }
  } catch (failure) {
    Object.assign(run, { running: false, failure });
  }
  if (!page.closed) page.reload();
}

const namedGone = 5;

function redriveNotice(run) {
  const sent = `${plural(run.sent, 'record')} sent back.`;
  const gone = run.goneRecords.map((r) => `${r.topic}:${r.partition} at ${r.offset}`).join(', ') + (run.gone > namedGone ? ', …' : '');
  return html`<div class="notice ${run.failure ? 'bad' : run.gone ? 'warn' : run.running ? '' : 'good'}" role="status">
    ${run.running ? html`<progress max=${run.examined + run.remaining || 1} value=${run.examined}></progress> ${sent}
        ${run.waiting ? `Waiting: ${run.waiting}.` : 'Keep this page open.'}`
      : run.sent || run.gone || run.failure ? sent : 'There are no dead letters that were not sent back before.'}
    ${run.gone ? html`<div>${plural(run.gone, 'record')} could not be sent, as the topic no longer has ${run.gone === 1 ? 'it' : 'them'}
      or the group has no offsets there: ${gone}</div>` : nothing}
    ${run.failure ? html`<div>${run.failure.message}</div>` : nothing}
  </div>`;
}
