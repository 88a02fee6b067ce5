import { html, nothing } from '../vendor/lit-html.js';
import { api, part } from '../api.js';
import { attention } from '../attention.js';
import { Page } from '../page.js';
import { confirm, Loss } from '../dialog.js';
import { badge, count, plural, table } from '../ui.js';

/** All groups, first those that need attention. */
export default class Groups extends Page {
  title = 'Groups';
  every = 5000;
  consumers = attention(this);

  async load(signal) {
    const { groups, silent } = await api('groups', { signal });
    this.silent = silent;
    this.groups = groups.toSorted((a, b) => urgency(b) - urgency(a) || b.lag - a.lag || a.name.localeCompare(b.name, 'en', { numeric: true }));
  }

  view() {
    const unread = this.groups.filter(isUnread);
    const warnings = this.consumers.notes().filter(([kind]) => kind === 'warn');
    return html`
      ${silentNotice(this.silent)}
      ${warnings.length ? html`<div class="notice warn" role="status"><ul>${warnings.map(([, text]) => html`<li>${text}</li>`)}</ul></div>` : nothing}
      ${unread.length
        ? html`<div class="notice warn" role="status">${unread.length === 1 ? html`The group <a href=${link(unread[0])}>${unread[0].name}</a> has` : `${count(unread.length)} groups have`}
            records to read, and no members.</div>`
        : nothing}
      ${table(this, this.groups, this.columns(), { search: 'Search groups and topics',
        empty: this.silent ? 'The groups could not be listed.' : 'No groups yet, or none that you have permission to see. A group appears when consumers join it or commit offsets.' })}
      ${this.groups.length
        ? html`<p class="quiet">The lag is measured every 10 seconds, and includes partitions without a committed offset. A dash means that a value
            is not known, or that you have no permission to see it.</p>`
        : nothing}`;
  }

  columns() {
    return [
      { title: 'Group', value: (g) => g.name, cell: (g) => (g.name ? html`<a href=${link(g)}>${g.name}</a>` : html`<span class="quiet">(without a name)</span>`) },
      { title: 'State', value: (g) => g.state, cell: (g) => state(g.state, isUnread(g), this.consumers.kind(g)) },
      { title: 'Lag', value: (g) => g.lag, cell: (g) => html`<span class=${isUnread(g) ? 'warn' : ''}>${count(g.lag)}</span>`, number: true },
      { title: 'Members', value: (g) => g.members, cell: (g) => count(g.members), number: true },
      { title: 'Topics', value: (g) => g.topics.join(' '), cell: (g) => (g.members < 0 ? '–' : topics(g.topics)) },
      { title: 'Protocol', value: (g) => (g.kind && g.kind !== 'consumer' && g.kind !== g.type ? `${g.type}, ${g.kind}` : g.type) },
      { title: '', cell: (g) => (isUsed(g) || !g.name ? nothing : html`<button @click=${() => remove(this, g.name, g.type)} aria-label="Delete ${g.name}">Delete</button>`) },
    ];
  }
}

/** Warns that coordinators did not respond, if there are any. */
export const silentNotice = (silent) => (silent
  ? html`<div class="notice warn" role="status">${plural(silent, 'coordinator')} did not respond, so some groups may be missing. An election takes a few seconds.</div>`
  : nothing);

export const uncommittedNote = html`Consumers read these with <code>auto.offset.reset=earliest</code>, and skip them with <code>latest</code>.`;

const link = (g) => `/console/groups/${part(g.name)}`;
// A share group is stable without members if it has workers that use NATS or HTTP.
const isUsed = (g) => g.members || g.state === 'Stable';
// A group with this prefix only remembers which dead letters were sent back.
const redrivePrefix = '__redrive.';
const isUnread = (g) => !isUsed(g) && g.lag > 0 && !g.name.startsWith(redrivePrefix);
const urgency = (g) => (isUnread(g) ? 3 : g.state !== 'Stable' && g.state !== 'Empty' ? 2 : g.lag > 0 ? 1 : 0);

function topics(names) {
  const shown = names.slice(0, 3).map((t, i) => html`${i ? ', ' : ''}<a href="/console/topics/${part(t)}">${t}</a>`);
  return html`${shown}${names.length > 3 ? html` <span class="quiet">and ${count(names.length - 3)} more</span>` : nothing}`;
}

/** The name that Kafka's tools have for a state, in words. */
export const words = (state) => state.replace(/(.)([A-Z])/g, (_, a, b) => `${a} ${b.toLowerCase()}`);

function state(name, unread, stable) {
  return badge(words(name), name === 'Stable' ? stable : name === 'Empty' && !unread ? 'quiet' : 'warn');
}

/** Deletes a group after a question. */
export async function remove(page, name, type) {
  const done = await confirm({
    title: `Delete the group ${name}?`,
    text: type === 'share'
      ? html`<p>It forgets which records are finished. Workers that join it again begin where <code>share.auto.offset.reset</code> says. The records stay.</p>`
      : html`<p>Its committed offsets are deleted. Consumers that join it again begin where their <code>auto.offset.reset</code> says. The records stay.</p>`,
    button: 'Delete group',
    danger: true,
    act: async (_, accepted) => {
      if (name.startsWith(redrivePrefix) && !accepted) {
        throw new Loss(`Its offsets say which dead letters were sent back to ${name.slice(redrivePrefix.length)}. Without them, the next `
          + 'redrive sends all letters again.', true, 'Forget which letters were sent back');
      }
      await api(`groups/${part(name)}`, { method: 'DELETE' });
      return `The group ${name} was deleted.`;
    },
  });
  if (!done) return;
  if (location.pathname === '/console/groups') page.reload();
  else page.app.go('/groups');
}
