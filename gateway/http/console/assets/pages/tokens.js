import { html, nothing } from '../vendor/lit-html.js';
import { api, part } from '../api.js';
import { AccessPage, principalOf, shortName } from '../access-view.js';
import { confirm, inform } from '../dialog.js';
import { table, time } from '../ui.js';

/** The delegation tokens, with which programs log in for a user without the user's password. */
export default class Tokens extends AccessPage {
  async fetch(signal) {
    this.tokens = this.anonymous() ? [] : await api('access/tokens', { signal });
  }

  /** Without a login, there is nobody whom a token could stand for. */
  anonymous() {
    return this.access.principal === 'User:ANONYMOUS';
  }

  buttons() {
    return !this.anonymous() ? html`<button class="main" @click=${() => this.add()}>New token…</button>` : nothing;
  }

  content() {
    const when = (text) => time(Date.parse(text)).slice(0, 16);
    if (this.anonymous()) return html`<div class="panel empty">Delegation tokens belong to a user. Log in to see yours, and to create some.</div>`;
    return html`
      ${table(this, this.tokens, [
        { title: 'Token', value: (t) => t.id, cell: (t) => html`<span class="mono">${t.id}</span>` },
        { title: 'Owner', value: (t) => shortName(t.owner) },
        { title: 'Expires', value: (t) => t.expires, cell: (t) => when(t.expires) },
        { title: 'Can be renewed until', value: (t) => t.max_expires, cell: (t) => when(t.max_expires) },
        { title: '', cell: (t) => html`<div class="bar end"><button @click=${() => this.renew(t)}>Renew…</button> <button class="danger" @click=${() => this.end(t)}>Revoke…</button></div>` },
      ], { search: 'Search tokens', sort: 'Expires', empty: 'There are no tokens that you have permission to describe. With a delegation token, a client authenticates as a user without the user’s password.' })}`;
  }

  async add() {
    let created;
    const done = await confirm({
      title: 'New token',
      text: html`<div class="form"><label class="field"><span>For the user</span><input name="owner" value=${shortName(this.access.principal)} required autocomplete="off" spellcheck="false">
          <small>The client gets the permissions of this user.</small></label>
        <label class="field"><span>Can be renewed for, in days</span><input name="days" type="number" min="1" placeholder="as long as the cluster allows">
          <small>A token expires after a day unless it is renewed.</small></label></div>`,
      button: 'Create',
      act: async (form) => {
        const owner = principalOf(form.get('owner').trim());
        created = await api('access/tokens', { body: { owner: owner === this.access.principal ? '' : owner, hours: Number(form.get('days')) * 24 } });
      },
    });
    if (!done) return;
    this.reload();
    await inform('The token is ready', html`
      <p><b>This is shown only once.</b> These are the settings of a Kafka client that authenticates with it:</p>
      <textarea readonly rows="5" aria-label="Settings">${settings(created)}</textarea>`);
  }

  async renew(t) {
    const done = await confirm({
      title: 'Renew this token?',
      text: html`<p>It then expires a day from now, but not after ${time(Date.parse(t.max_expires)).slice(0, 16)}.</p>`,
      button: 'Renew',
      act: async () => {
        await api(`access/tokens/${part(t.id)}/renew`, { method: 'POST' });
        return 'Renewed the token.';
      },
    });
    if (done) this.reload();
  }

  async end(t) {
    const done = await confirm({
      title: 'Revoke this token?',
      text: html`<p>Clients that use it as ${shortName(t.owner)} are disconnected, and can no longer authenticate.</p>`,
      button: 'Revoke the token',
      danger: true,
      act: async () => {
        await api('access/tokens/' + part(t.id), { method: 'DELETE' });
        return 'Revoked the token.';
      },
    });
    if (done) this.reload();
  }
}

const settings = (token) => `sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="${token.id}" password="${token.secret}" tokenauth="true";`;
