import { html, nothing } from '../vendor/lit-html.js';
import { api, part } from '../api.js';
import { AccessPage, mode, shortName } from '../access-view.js';
import { confirm } from '../dialog.js';
import { badge, table } from '../ui.js';
import { warned } from './rules.js';

/** The users who log in with a password. */
export default class Access extends AccessPage {
  async fetch(signal) {
    this.users = await api('access/users', { signal });
  }

  buttons() {
    return html`<button class="main" @click=${() => this.add()}>New user…</button>`;
  }

  content() {
    return html`${mode(this, this.access)}
      ${table(this, this.users, this.columns(), {
        search: 'Search users',
        sort: 'User',
        empty: 'No user has a password in the cluster yet. Clients can also authenticate with mutual TLS or OIDC tokens.',
      })}
      <p class="quiet">${this.access.principal === 'User:ANONYMOUS' ? 'You have not logged in.' : `You are ${shortName(this.access.principal)}.`}</p>`;
  }

  columns() {
    return [
      { title: 'User', value: (u) => u.name, cell: (u) => html`${u.name} ${this.isMe(u) ? badge('you') : nothing} ${u.administers ? badge('administrator', 'good') : nothing}` },
      { title: 'Only mechanism', value: (u) => (u.mechanisms.length > 1 ? '' : u.mechanisms[0]), rare: true },
      { title: '', cell: (u) => html`<div class="bar end"><a class="button" href="/console/access/rules?find=${part(u.name)}">ACLs</a>
        <button @click=${() => this.changePassword(u)}>New password…</button> <button class="danger" @click=${() => this.remove(u)}>Delete…</button></div>` },
    ];
  }

  isMe(user) {
    return this.access.principal === 'User:' + user.name;
  }

  async add() {
    const done = await confirm({
      title: 'New user',
      text: html`<div class="form"><label class="field"><span>Name</span><input name="name" required autocomplete="off" spellcheck="false"></label>${password}
        ${this.access.mode === 'on' ? html`<p class="quiet">The user has no permissions until an ACL grants some.</p>` : nothing}</div>`,
      button: 'Create',
      act: async (form) => {
        await api('access/users', { body: { name: form.get('name'), password: form.get('password') } });
        return `Created the user ${form.get('name')}.`;
      },
    });
    if (done) this.reload();
  }

  async changePassword(user) {
    const done = await confirm({
      title: `New password for ${user.name}`,
      text: html`<div class="form"><p>The old password and the delegation tokens of ${user.name} become invalid, and its connections are closed: clients need the new password.
        ${this.isMe(user) ? html`<b>This is you: log in again afterwards.</b>` : nothing}</p>${password}</div>`,
      button: 'Change the password',
      act: async (form) => {
        await api('access/users/' + part(user.name), { method: 'PUT', body: { password: form.get('password') } });
        return `Changed the password of ${user.name}.`;
      },
    });
    if (done) this.reload();
  }

  async remove(user) {
    const last = user.administers && this.users.filter((u) => u.administers).length === 1;
    // There is no preview while authorization is off, and then nothing depends on a user.
    const { warnings } = this.access.mode === 'off' ? {} : await api('access/rules/preview', { body: { remove_user: user.name } }).catch((e) => ({ warnings: [e.message] }));
    const done = await confirm({
      title: `Delete ${user.name}?`,
      text: html`<ul><li>${user.name} can no longer authenticate, and its connections are closed.</li>
        <li>Its ACLs and quotas stay, and apply to a new user of this name.</li></ul>
        ${warned(warnings)}
        ${this.isMe(user) || last ? html`<div class="notice bad">
          ${this.isMe(user) ? html`<b>This is you.</b> You will be logged out at once. ` : nothing}
          ${last ? html`<b>No other user with a password can change users and ACLs.</b> Without ${user.name}, a node may have to be restarted with another administrator.` : nothing}
          <label class="check"><input type="checkbox" required> Delete ${user.name} nevertheless</label></div>` : nothing}`,
      button: 'Delete',
      danger: true,
      act: async () => {
        await api('access/users/' + part(user.name), { method: 'DELETE' });
        return `Deleted the user ${user.name}.`;
      },
    });
    if (done) this.reload();
  }
}

const password = html`<label class="field"><span>Password</span><input name="password" type="password" required autocomplete="new-password">
  <small>It is not shown again. Clients need it, so keep it where they find it.</small></label>`;
