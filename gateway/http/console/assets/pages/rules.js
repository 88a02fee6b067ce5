import { html, nothing } from '../vendor/lit-html.js';
import { api } from '../api.js';
import { withManual } from '../manual.js';
import { AccessPage, mode, shortName } from '../access-view.js';
import { about, clusterKind, deny, grouped, literal, operations, resources, sentence, verbs } from '../sentences.js';
import { confirm } from '../dialog.js';
import { badge, count, plural, time, toast } from '../ui.js';

/** How many principals or resources are shown at first, and added on request. */
const step = 100;

/** The rules (ACLs), by whom they are for or by what they are about, and what they refuse. */
export default class Rules extends AccessPage {
  async fetch(signal) {
    const off = this.access.mode === 'off';
    [this.rules, this.refused] = off ? [[], undefined] : await Promise.all([api('access/rules', { signal }), api('access/refused', { signal })]);
  }

  buttons() {
    return this.access.mode !== 'off' ? html`<a class="button main" href="/console/access/rules/new">New ACL</a>` : nothing;
  }

  content() {
    if (this.access.mode === 'off') return mode(this, this.access);
    return html`${mode(this, this.access)} ${this.refusals()} <h2>ACLs</h2> ${this.list()}`;
  }

  refusals() {
    const { refusals, silent } = this.refused;
    const dropped = refusals.reduce((sum, r) => sum + (r.dropped ?? 0), 0);
    const would = this.access.mode === 'record' ? 'would be denied' : 'was denied';
    const missing = silent ? html`<div class="notice warn">Node ${silent.join(', ')} did not respond: what ${would} there is unknown.</div>` : nothing;
    if (!refusals.length) return html`${missing}<p class="quiet">Nothing ${would} ${silent ? 'on the other nodes ' : ''}since the mode of authorization last changed.</p>`;
    return html`${missing}<details class="refused" ?open=${this.access.mode === 'record'}><summary>What ${would}: ${plural(refusals.length, 'operation')}</summary>
      <div class="panel rules"><ul>${refusals.slice(0, step).map((r) => html`<li>
        <span class="grow"><b>${shortName(r.principal)}</b> wanted to ${verbs([numberOf(operations, r.operation)])} <b>${about(asRule(r))}</b>
          <small class="quiet">${r.count === 1 ? 'once' : `${count(r.count)} times`}, last from ${r.host} at ${time(Date.parse(r.last)).slice(0, 19)}${r.groups ? `, in the groups ${r.groups.join(', ')}${r.more_groups ? ' and more' : ''}` : ''}</small></span>
        <a class="button" href="/console/access/rules/new?${new URLSearchParams({ who: r.principal, kind: asRule(r).resource, name: r.name, can: numberOf(operations, r.operation) })}">Allow…</a></li>`)}</ul></div>
      ${refusals.length > step ? html`<p class="quiet">These are the last ${step}, with users taking turns.</p>` : nothing}
      ${dropped ? html`<p class="quiet">The nodes' lists are full, and have lost ${plural(dropped, 'older operation')} of the users with the most.</p>` : nothing}</details>`;
  }

  list() {
    const by = this.query('by', 'who');
    const find = this.query('find').toLowerCase();
    const all = grouped(this.rules).filter((g) => sentence(g).toLowerCase().includes(find));
    const key = by === 'who' ? (g) => shortName(g.principal) : about;
    const groups = Object.entries(Object.groupBy(all, key)).toSorted(([a], [b]) => a.localeCompare(b, 'en', { numeric: true }));
    const limit = Number(this.query('rows')) || step;
    const choice = (value, text) => html`<button aria-pressed=${by === value} @click=${() => this.show({ by: value === 'who' ? '' : value, rows: '' })}>${text}</button>`;
    return html`
      <div class="bar">
        <input type="search" placeholder="Search ACLs" aria-label="Search ACLs" .value=${this.query('find')} @input=${(e) => this.show({ find: e.target.value, rows: '' })}>
        <span class="switch" role="group" aria-label="Order">${choice('who', 'By user')}${choice('what', 'By resource')}</span>
      </div>
      ${groups.length ? groups.slice(0, limit).map(([title, rules]) => html`<section class="panel rules"><h3>${title}</h3><ul>${rules.map((g) => this.rule(g, by))}</ul></section>`)
        : html`<div class="panel empty">${find ? `No ACL contains “${this.query('find')}”.` : 'There are no ACLs. Once authorization is enforced, only super users have access.'}</div>`}
      ${groups.length > limit ? html`<button @click=${() => this.show({ rows: limit + 5 * step })}>Show more of ${count(groups.length)}</button>` : nothing}`;
  }

  rule(g, by) {
    const denied = g.permission === deny;
    const what = verbs(g.rules.map((r) => r.operation), denied ? 'or' : 'and');
    const from = g.host === '*' ? nothing : html` from <b>${g.host}</b>`;
    return html`<li><span class="grow">${by === 'who' ? nothing : html`<b>${shortName(g.principal)}</b> `}may ${denied ? html`${badge('not', 'bad')} ` : nothing}${what}
      ${by === 'who' ? html`<b>${about(g)}</b>` : 'it'}${from}</span>
      <button aria-label="Delete the ACL: ${sentence(g)}" @click=${() => this.remove(g)}>Delete…</button></li>`;
  }

  async remove(g) {
    let preview;
    try {
      preview = await api('access/rules/preview', { body: { remove: g.rules } });
    } catch (e) {
      return toast(e.message, 'bad');
    }
    const done = await confirm({
      title: 'Delete this ACL?',
      text: html`<p>${sentence(g)}.</p>${consequences(preview.effects)} ${warned(preview.warnings)} ${preview.locks_out ? lockedOut : nothing}`,
      button: 'Delete',
      danger: true,
      act: async () => {
        await api('access/rules', { body: { remove: g.rules } });
        return 'Deleted the ACL.';
      },
    });
    if (done) this.reload();
  }
}

/** Warns people who are about to take away their own rights. */
export const lockedOut = html`<div class="notice bad"><b>This locks you out:</b> you could not change users and ACLs any more.
  <label class="check"><input type="checkbox" required> Do it nevertheless</label></div>`;

/** What the node warns of: ACLs that can never match, and queues and delays that depend on a change. */
export const warned = (warnings = []) => warnings.map((text) => html`<div class="notice bad">Warning: ${withManual(text)}.</div>`);

const isAll = (e, some) => some.length === resources[e.resource][2].length;

/** What a change of rules gives and takes. */
export const consequences = (effects) => html`<ul>${effects.map((e) => {
  const who = shortName(e.principal);
  if (!e.loses && !e.gains) return html`<li>Nothing changes for ${who}: other ACLs have the same effect, or take precedence.</li>`;
  return html`${e.loses ? html`<li>${who} can no longer ${isAll(e, e.loses) ? 'do anything with' : verbs(e.loses, 'or')} ${about(e)}.</li>` : nothing}
    ${e.gains ? html`<li>${who} can then ${isAll(e, e.gains) ? 'do everything with' : verbs(e.gains)} ${about(e)}.</li>` : nothing}`;
})}</ul>`;

const normal = (name) => name.toLowerCase().replace(/[^a-z]/g, '');

/** The number of an operation or a kind of resource that has one of Kafka's names. */
function numberOf(all, name) {
  return Number(Object.entries(all).find(([, value]) => value.slice(0, 2).some((text) => typeof text === 'string' && normal(text) === normal(name)))?.[0]);
}

const asRule = (refusal) => {
  const resource = numberOf(resources, refusal.resource === 'DELEGATION_TOKEN' ? 'token' : refusal.resource);
  return { resource: resource || clusterKind, pattern: literal, name: refusal.name };
};
