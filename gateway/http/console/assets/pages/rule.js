import { html, nothing } from '../vendor/lit-html.js';
import { api } from '../api.js';
import { principalOf, shortName } from '../access-view.js';
import { Page } from '../page.js';
import { allow, clusterKind, deny, grouped, literal, operations, prefixed, resources, sentence } from '../sentences.js';
import { confirm } from '../dialog.js';
import { panel, toast } from '../ui.js';
import { consequences, lockedOut, warned } from './rules.js';

const all = 2;
const topicKind = 2;
const groupKind = 3;
const read = 3;

/** A new rule, which is said as a sentence while it is filled in. */
export default class Rule extends Page {
  title = 'New ACL';
  every = 0;
  who = shortName(this.query('who'));
  permission = allow;
  kind = Number(this.query('kind', topicKind));
  match = 'named';
  name = this.query('name');
  can = new Set(this.query('can') ? [Number(this.query('can'))] : []);
  host = '';
  group = '';

  crumbs() {
    return [['Access', '/access'], ['ACLs', '/access/rules']];
  }

  async load(signal) {
    this.users = await api('access/users', { signal });
  }

  /** The rules that the form stands for, once it is complete. */
  rules() {
    const named = this.kind === clusterKind ? 'kafka-cluster' : this.match === 'all' ? '*' : this.name.trim();
    if (!this.who.trim() || !named || !this.can.size) return [];
    const one = { principal: principalOf(this.who.trim()), host: this.host.trim() || '*', permission: this.permission };
    const pattern = this.kind !== clusterKind && this.match === 'prefix' ? prefixed : literal;
    const rules = (this.can.has(all) ? [all] : [...this.can]).map((operation) => ({ ...one, resource: this.kind, pattern, name: named, operation }));
    const group = this.asksGroup() && this.group.trim();
    if (group) rules.push({ ...one, resource: groupKind, pattern: literal, name: group, operation: read });
    return rules;
  }

  /** Consumers need two rules, and the second one is forgotten easily. */
  asksGroup() {
    return this.kind === topicKind && this.permission === allow && (this.can.has(read) || this.can.has(all));
  }

  view() {
    const rules = this.rules();
    const text = (name, title, help, more = {}) => html`<label class="field"><span>${title}</span><input autocomplete="off" spellcheck="false" ?required=${more.required} list=${more.list ?? nothing}
      .value=${this[name]} @input=${(e) => this.set({ [name]: e.target.value })}>${help ? html`<small>${help}</small>` : nothing}</label>`;
    const select = (name, title, options) => html`<label class="field"><span>${title}</span><select @change=${(e) => this.set({ [name]: isNaN(e.target.value) ? e.target.value : Number(e.target.value) })}>
      ${options.map(([value, label]) => html`<option value=${value} ?selected=${value === this[name]}>${label}</option>`)}</select></label>`;
    const [one] = resources[this.kind];
    return html`${panel('Principal, resource and operations', html`<form class="body form" @submit=${(e) => this.add(e)}>
      ${text('who', 'User', html`* stands for everybody, and Group:NAME for a group of the identity provider.`, { required: true, list: 'users' })}
      <datalist id="users">${this.users.map((u) => html`<option value=${u.name}></option>`)}</datalist>
      <div class="bar choice">
        ${select('permission', 'Permission', [[allow, 'Allow'], [deny, 'Deny, whatever else is allowed']])}
        ${select('kind', 'Resource type', Object.entries(resources).map(([kind, [, many]]) => [Number(kind), many]))}
        ${this.kind === clusterKind ? nothing : select('match', 'Pattern', [['named', `the ${one} named`], ['prefix', 'all with the prefix'], ['all', 'all']])}
        ${this.kind === clusterKind || this.match === 'all' ? nothing : text('name', 'Name', nothing, { required: true })}
      </div>
      <fieldset class="checks"><legend>${this.permission === allow ? 'Allowed operations' : 'Denied operations'}</legend>
        ${[...resources[this.kind][2], all].map((op) => html`<label class="check"><input type="checkbox" .checked=${this.can.has(op) || this.can.has(all)}
          ?disabled=${op !== all && this.can.has(all)} @change=${(e) => this.tick(op, e.target.checked)}>${operations[op][1]}</label>`)}</fieldset>
      ${this.asksGroup() ? text('group', 'Consumer group', 'To consume, a user also needs to read a group. Leave it empty if another ACL allows that.') : nothing}
      ${text('host', 'Host', 'An IP address, or a CIDR range such as 10.1.0.0/16. Leave it empty for all.')}
      <div class="notice" aria-live="polite">${rules.length ? grouped(rules).map((g) => html`<div>${sentence(g)}.</div>`) : html`<span class="quiet">Fill in the user, the resource and the operations.</span>`}</div>
      ${this.failure ? html`<div class="notice bad" role="alert">${this.failure.message}</div>` : nothing}
      <div class="bar"><button class="main" ?disabled=${this.busy || !rules.length}>${this.busy ? 'Adding…' : 'Add the ACL'}</button> <a class="button" href="/console/access/rules">Cancel</a></div>
    </form>`)}`;
  }

  set(what) {
    Object.assign(this, { failure: undefined }, what);
    if (what.kind) this.can = new Set([...this.can].filter((op) => op === all || resources[what.kind][2].includes(op)));
    this.update();
  }

  tick(op, on) {
    if (on) this.can.add(op);
    else this.can.delete(op);
    this.set({});
  }

  async add(e) {
    e.preventDefault();
    this.set({ busy: true });
    const add = this.rules();
    try {
      const { effects, warnings, locks_out: locksOut } = await api('access/rules/preview', { body: { add } });
      const act = async () => {
        await api('access/rules', { body: { add } });
        return 'Added the ACL.';
      };
      if (!locksOut && !warnings) toast(await act());
      else if (!(await confirm({ title: 'Add this ACL?', text: html`${consequences(effects)} ${warned(warnings)} ${locksOut ? lockedOut : nothing}`, button: 'Add the ACL', danger: true, act }))) return this.set({ busy: false });
      this.app.go('/access/rules?find=' + encodeURIComponent(shortName(add[0].principal)));
    } catch (failure) {
      this.set({ busy: false, failure });
    }
  }
}
