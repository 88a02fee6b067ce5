// What the landing page says of consumers: groups that fall behind, and transactions that hold back records.
//
//   consumers = attention(this);                  // a field of the Page
//   this.consumers.refresh(signal);               // in load(), without await: it never fails, and draws the page again when it is done
//   notes.push(...this.consumers.notes());        // in view(): [kind, content] each, to be shown among the page's own
//
// kind is 'warn' for a problem, and for a check that failed. It is 'quiet' for a remark that is no problem: that the first check is still
// running, or that it left out some groups. Without notes, all groups and transactions that the user may describe are in order; a page
// must not say so while there are any. refresh may be called as often as the page loads: it sends a request every 10 s at most,
// unless the last one got no response.
import { html } from './vendor/lit-html.js';
import { api, part } from './api.js';
import { count, duration, plural } from './ui.js';
import { withTransaction } from './pages/transactions.js';

/** The coordinators measure the lags no more often than this. */
const interval = 10_000;
const shownTransactions = 5;

/**
 * @param {import('./page.js').Page} page
 * @returns {{refresh: (signal: AbortSignal) => Promise<void>, notes: () => [string, any][], kind: (group: any) => string}}
 */
export function attention(page) {
  let notes = [['quiet', 'Checking consumer groups and transactions…']];
  let due = 0;
  let found;
  return {
    notes: () => notes,
    /** The colour of a listed group: 'warn' with a problem, 'quiet' while its lag may be one, else 'good'. */
    kind({ name, lag }) {
      if (found?.groups.some((g) => g.name === name)) return 'warn';
      const checked = found && !(found.more_groups || found.groups_incomplete || found.unknown_groups || found.unexamined_groups
        || found.unsettled_groups);
      return lag === 0 || (lag > 0 && checked) ? 'good' : 'quiet';
    },
    async refresh(signal) {
      const begun = Date.now();
      if (begun < due) return;
      due = Infinity;
      let reached = true;
      try {
        found = await api('attention', { signal });
        notes = [...problems(found), ...rest(found)];
      } catch (failure) {
        found = undefined;
        // The note is only shown once the node responds again, so it must not say that it doesn't.
        reached = failure.status !== 0;
        notes = [['warn', `Consumer groups and transactions could not be checked: ${reached ? failure.message : 'the last request got no response. Trying again…'}`]];
      }
      due = reached ? Date.now() + Math.min(Math.max(interval, 5 * (Date.now() - begun)), 60_000) : 0;
      if (!signal?.aborted) page.update();
    },
  };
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
