// What the pages about access have in common.
import { html, nothing } from './vendor/lit-html.js';
import { api } from './api.js';
import { Page } from './page.js';
import { confirm } from './dialog.js';
import { tabs } from './ui.js';

const views = [['Users', '/access'], ['ACLs', '/access/rules'], ['Quotas', '/access/quotas'], ['Tokens', '/access/tokens']];

/** A page about access. Somebody who lacks the right to one can still open the others. */
export class AccessPage extends Page {
  title = 'Access';

  async load(signal) {
    this.access = await api('access', { signal });
    try {
      await this.fetch(signal);
      this.refusal = undefined;
    } catch (e) {
      if (e.status !== 403) throw e;
      this.refusal = e.message;
    }
  }

  /** Loads what the page shows, after this.access. */
  async fetch(signal) {}

  view() {
    const here = location.pathname.replace(/^\/console/, '');
    return html`${tabs(views.map(([text, path]) => [text, path, path === here]))}
      ${this.refusal ? html`<div class="notice bad" role="alert">You can’t see this page: ${this.refusal}</div>` : this.content()}`;
  }

  /** What is below the links to the other pages. */
  content() {}

  actions() {
    return this.access && !this.refusal ? this.buttons() : nothing;
  }

  buttons() {
    return nothing;
  }
}

const aliases = new Map([['everybody', 'User:*'], ['unauthenticated clients', 'User:ANONYMOUS']]);

/** The principal for what people type. */
export const principalOf = (text) => aliases.get(text) ?? (text.includes(':') ? text : 'User:' + text);

/** The reverse of it: the name of a user, or TYPE:NAME if the name alone would stand for another principal. */
export function shortName(principal) {
  const name = [...aliases].find(([, whom]) => whom === principal)?.[0] ?? principal.replace(/^User:/, '');
  return principalOf(name) === principal ? name : principal;
}

const modes = {
  off: ['warn', 'Authorization is off: every request is allowed, and ACLs have no effect.'],
  record: ['warn', 'Authorization is only recorded: every request is allowed, and the page ACLs lists what would be denied.'],
  on: ['good', 'Authorization is enforced: requests that no ACL allows are denied.'],
};

/** Says whether rights count, and lets people change that. */
export function mode(page, access) {
  const [kind, text] = modes[access.mode];
  return html`<div class="notice ${kind}"><div class="bar"><span class="grow">${text}</span>
    <button @click=${() => setMode(page, access)}>Change…</button></div></div>`;
}

async function setMode(page, access) {
  const choices = {
    off: ['Off', 'Every request is allowed. ACLs are kept, but can’t be seen or changed.'],
    record: ['Recorded', 'Every request is allowed, and what the ACLs would deny is listed. Start with this.'],
    on: ['Enforced', 'What no ACL allows is denied, within a second and on all nodes.'],
  };
  const done = await confirm({
    title: 'Authorization',
    text: html`<div class="choices">${Object.entries(choices).map(([name, [title, help]]) => html`<label class="choice">
        <input type="radio" name="mode" value=${name} ?checked=${name === access.mode}><span>${title}<small>${help}</small></span></label>`)}
      ${access.administers || access.mode === 'on' ? nothing : html`<div class="notice bad if-on">
        <b>This locks you out.</b> ${access.principal === 'User:ANONYMOUS' ? 'You have not logged in' : `You are ${shortName(access.principal)}`}, and no ACL lets you change ACLs once they are enforced. First ${access.mode === 'off' ? 'choose Recorded, and ' : ''}add
        an ACL that allows a user everything on the cluster, and log in as this user. Otherwise a node must be restarted with <code>--super-users</code>.
        <label class="check"><input type="checkbox" name="anyway"> Enforce them nevertheless</label></div>`}</div>`,
    button: 'Change',
    act: async (form) => {
      const to = form.get('mode');
      if (to === 'on' && access.mode !== 'on' && !access.administers && !form.get('anyway')) throw new Error('Confirm that you can be locked out, or choose another one.');
      await api('access/mode', { body: { mode: to } });
      await until(async () => (await api('access')).mode === to);
    },
  });
  if (done) page.reload();
}

/** Waits for a change to arrive at the node that serves the page. */
async function until(arrived) {
  for (let i = 0; i < 20 && !(await arrived()); i++) await new Promise((resolve) => setTimeout(resolve, 100));
}
