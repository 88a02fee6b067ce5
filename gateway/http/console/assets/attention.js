// What the landing page says of consumers: groups that fall behind, dead letters that wait, and transactions that hold back records.
//
//   consumers = attention(this);                  // a field of the Page, which is drawn again after each check
//   notes.push(...this.consumers.notes());        // in view(): [kind, content] each, to be shown among the page's own
//
// kind is 'warn' for a problem, and for a check that failed. It is 'quiet' for a remark that is no problem: that the first check is still
// running, or that it left out some groups. Without notes, all groups and transactions that the user may describe are in order; a page
// must not say so while there are any. A check that is slow or fails makes only these notes stale, and not the page.
import { html } from './vendor/lit-html.js';
import { api, part } from './api.js';
import { count, duration, plural } from './ui.js';
import { waitingLetters } from './pages/queue.js';
import { withTransaction } from './pages/transactions.js';

/** The coordinators measure the lags no more often than this. */
const interval = 10_000;
const shownTransactions = 5;

/**
 * @param {import('./page.js').Page} page
 * @returns {{notes: () => [string, any][], kind: (group: any) => string}}
 */
export function attention(page) {
  let found;
  const check = page.refresher(async (signal) => (found = await api('attention', { signal })), interval);
  check.now();
  return {
    notes() {
      if (check.stale) return [['warn', `Consumer groups and transactions could not be checked: ${cause(check.failure)}`]];
      return found ? [...problems(found), ...deadLetters(found), ...rest(found)] : [['quiet', 'Checking consumer groups and transactions…']];
    },
    /** The colour of a listed group: 'warn' with a problem, 'quiet' while it may have one, else 'good'. */
    kind({ name, lag, type }) {
      const known = check.stale ? undefined : found;
      const letters = known?.dead_letters?.find((l) => l.group === name);
      if (letters?.waiting || known?.groups.some((g) => g.name === name)) return 'warn';
      if (type === 'share' && !letters) return 'quiet'; // it has no lag either if all its jobs have failed
      const checked = known && !(known.more_groups || known.groups_incomplete || known.unknown_groups || known.unexamined_groups
        || known.unsettled_groups);
      return lag === 0 || (lag > 0 && checked) ? 'good' : 'quiet';
    },
  };
}

// The note may be read when the node responds again, so it must not say that it doesn't.
function cause(failure) {
  if (!failure) return 'the response is overdue.';
  return failure.status === 0 ? 'the last request got no response. Trying again…' : failure.message;
}

function deadLetters({ dead_letters: all = [], uncounted_queues: uncounted }) {
  return [
    ...all.filter((l) => l.waiting).map((l) => ['warn', html`The queue ${groupLink({ name: l.group })} has ${waitingLetters(l)}.`]),
    uncounted && ['quiet', html`The dead letters of <a href="/console/groups">${plural(uncounted, 'queue')}</a> were not counted.`],
  ].filter(Boolean);
}

/** One note for each cause: a group that waits for a listed transaction is named in the note of that. */
function problems({ groups, transactions }) {
  const shown = transactions.slice(0, shownTransactions);
  const causeOf = (g) => shown.find((t) => t.transactional_id === g.transaction?.transactional_id);
  return [...groups.filter((g) => !causeOf(g)).map(group), ...shown.map((t) => transaction(t, groups.filter((g) => causeOf(g) === t)))];
}

const groupLink = (g) => html`<a href="/console/groups/${part(g.name)}">${g.name}</a>`;
const lag = (g) => `${g.unknown_partitions ? 'at least ' : ''}${plural(g.lag, 'record')}`;

const group = (g) => ['warn', html`The group ${groupLink(g)} ${withTransaction(g.why, g.transaction)}. Its lag is ${lag(g)}.`];

function transaction(t, waiting) {
  const topics = t.topics.slice(0, 3).join(', ') + (t.topics.length > 3 ? ` and ${plural(t.topics.length - 3, 'more topic')}` : '');
  return ['warn', html`The transaction <a href="/console/transactions/${part(t.transactional_id)}">${t.transactional_id}</a> has been open
    for ${duration(t.open_ms)}, and holds back ${plural(t.held, 'record')} of ${topics} from consumers with <code>read_committed</code>.
    ${waiting.map((g) => html`The group ${groupLink(g)} waits for it, with a lag of ${lag(g)}. `)}`];
}

/** What is only counted, or was not checked. */
function rest(found) {
  const groups = (n, text) => html`<a href="/console/groups">${plural(n, text)}</a>`;
  const more = found.transactions.length - shownTransactions;
  return [
    found.more_groups && ['quiet', html`The lag grows or stands still in ${groups(found.more_groups, 'group')} whose cause was not checked.`],
    more > 0 && ['warn', html`Records are held back by <a href="/console/transactions">${plural(more, 'more transaction')}</a>.`],
    found.groups_incomplete && ['warn', 'Some consumer groups could not be checked: their coordinator did not respond.'],
    found.unsettled_groups && ['warn', html`The lag of ${groups(found.unsettled_groups, 'group')} could not be checked yet: after a change of
      coordinator or leader, that takes a minute of measurements.`],
    found.transactions_incomplete && ['warn', html`Not all <a href="/console/transactions">open transactions</a> could be checked.`],
    found.unknown_groups && ['quiet', html`The lag of ${groups(found.unknown_groups, 'group')} is not known at the moment.`],
    found.unexamined_groups && ['quiet', html`Of the <a href="/console/groups">groups with lag</a>, ${count(found.unexamined_groups)} with
      less lag, no members or very many partitions were not checked.`],
  ].filter(Boolean);
}
