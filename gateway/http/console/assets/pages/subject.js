import { html, nothing } from '../vendor/lit-html.js';
import { part, request } from '../api.js';
import { Page } from '../page.js';
import { pretty } from '../schema-text.js';
import { chooseLevel, difference, levels, subjectPath, subjectStatus, typeNames } from '../schema-view.js';
import { confirm } from '../dialog.js';
import { badge, copy, panel, plural } from '../ui.js';

/** A subject: one version, or two side by side. */
export default class Subject extends Page {
  title = this.params.name;
  path = '/subjects/' + part(this.params.name);

  crumbs() {
    return [['Schemas', '/schemas']];
  }

  async load(signal) {
    const status = await subjectStatus(this.params.name, signal);
    if (!status.versions) {
      this.status = status;
      return;
    }
    const chosen = Number(this.query('version')) || status.version;
    const beside = Number(this.query('with'));
    const version = (n) => request(`${this.path}/versions/${n}?deleted=true`, { signal });
    const [shown, other, users] = await Promise.all([version(chosen), beside ? version(beside) : undefined, this.places(`${this.path}/versions/${chosen}/referencedby`, signal)]);
    const same = await request(`/schemas/ids/${shown.id}/versions?deleted=true&subject=${part(this.params.name)}`, { signal });
    Object.assign(this, { status, shown, other, users, same: same.filter((p) => p.subject !== this.params.name) });
  }

  /** Where the schemas are used whose ids a request answers with. */
  async places(path, signal) {
    const ids = await request(path + '?deleted=true', { signal });
    const all = await Promise.all(ids.slice(0, 50).map((id) => request(`/schemas/ids/${id}/versions?subject=${part(this.params.name)}`, { signal })));
    return all.flat();
  }

  actions() {
    if (!this.status) return nothing;
    const { versions, deleted } = this.status;
    return html`
      ${versions && !deleted ? html`<button class="danger" @click=${() => this.remove()}>Delete…</button>` : nothing}
      <button @click=${() => this.setLevel()}>Compatibility…</button>
      <a class="button main" href="/console${subjectPath(this.params.name)}/register">${versions ? 'New version' : 'Register a schema'}</a>`;
  }

  view() {
    const s = this.status;
    if (!s.versions) return html`<div class="empty">There is no subject ${s.name} yet.</div>`;
    return html`
      ${s.deleted ? html`<div class="notice warn"><div class="bar"><span class="grow">This subject is deleted. Records that were written with its schemas can still be
        read. Registering one of them again brings it back.</span><button class="danger" @click=${() => this.removeForGood()}>Delete permanently…</button></div></div>` : nothing}
      <div class="bar">
        ${this.choice('version', 'Version', this.shown.version)}
        ${s.versions.length > 1 ? this.choice('with', 'Compare with', this.other?.version) : nothing}
        ${this.other ? html`<button @click=${() => this.choose({ with: '' })}>Stop comparing</button>` : nothing}
      </div>
      ${this.other ? this.compared() : this.single()}
      <p class="quiet">Compatibility ${s.level}${s.own_level ? ', a level of its own' : ''}. ${levels[s.level]}</p>`;
  }

  choice(name, text, chosen) {
    const options = this.status.versions.toReversed().filter((v) => name !== 'with' || v.version !== this.shown.version);
    return html`<label class="inline">${text} <select @change=${(e) => this.choose({ [name]: e.target.value })}>
      ${name === 'with' ? html`<option value="" ?selected=${!chosen}>no other</option>` : nothing}
      ${options.map((v) => html`<option value=${v.version} ?selected=${v.version === chosen}>${v.version}${v.deleted ? ' (deleted)' : ''}</option>`)}
    </select></label>`;
  }

  choose(what) {
    if (what.version && what.version === this.query('with')) what.with = '';
    this.show(what);
    this.reload();
  }

  single() {
    const v = this.shown;
    const { deleted } = this.status.versions.find((one) => one.version === v.version) ?? {};
    const links = (places) => places.map((p, i) => html`${i ? ', ' : ''}<a href="/console${subjectPath(p.subject)}?version=${p.version}">${p.subject}, version ${p.version}</a>`);
    return html`
      ${panel(html`Version ${v.version} ${deleted ? badge('deleted', 'warn') : nothing}`, html`<div class="body">
        <dl class="pairs">
          <dt>Type</dt><dd>${typeNames[v.schemaType ?? 'AVRO']}</dd>
          <dt>Id</dt><dd>${v.id}</dd>
          ${v.references?.length ? html`<dt>Refers to</dt><dd>${v.references.map((r) => html`<div>${r.name}: ${links([r])}</div>`)}</dd>` : nothing}
          ${this.users.length ? html`<dt>Used by</dt><dd>${links(this.users)}</dd>` : nothing}
          ${this.same.length ? html`<dt>Same schema in</dt><dd>${links(this.same)}</dd>` : nothing}
        </dl></div>
        <pre class="schema" tabindex="0" aria-label="Schema">${pretty(v.schemaType, v.schema)}</pre>`,
      html`<button @click=${() => copy(v.schema, 'Copied the schema.')}>Copy</button>
        ${this.status.versions.length > 1 && !this.status.deleted
          ? html`<button class="danger" @click=${() => (deleted ? this.removeForGood(v) : this.remove(v))}>${deleted ? 'Delete permanently…' : 'Delete version…'}</button>` : nothing}`)}`;
  }

  /** The older version is on the left. */
  compared() {
    const [old, now] = [this.shown, this.other].toSorted((a, b) => a.version - b.version);
    return html`<div class="panel">
      <div class="sides"><h2>Version ${old.version}</h2><h2>Version ${now.version}</h2></div>
      ${difference(pretty(old.schemaType, old.schema), pretty(now.schemaType, now.schema), Boolean(this.query('all')), () => this.show({ all: 'yes' }))}
    </div>`;
  }

  async setLevel() {
    if (await chooseLevel(this.status, this.params.name)) this.reload();
  }

  /** Deletes a version, or the whole subject, so that it can be brought back. */
  async remove(version) {
    const name = this.params.name;
    const what = version ? `version ${version.version} of ${name}` : name;
    const done = await confirm({
      title: `Delete ${what}?`,
      text: html`<ul>
        <li>Records that were written with ${version ? 'it' : 'its schemas'} can still be read.</li>
        <li>${version ? 'New schemas are no longer compared with it.' : 'Producers without the permission to register schemas fail when they start. Others register theirs again.'}</li>
        ${version || !this.status.own_level ? nothing : html`<li>Its own compatibility level is forgotten.</li>`}
        <li>Registering the same schema again brings it back with its id.</li></ul>`,
      button: 'Delete',
      danger: true,
      act: async () => {
        await request(this.path + (version ? `/versions/${version.version}` : ''), { method: 'DELETE' });
        return `Deleted ${what}.`;
      },
    });
    if (done) this.choose({ version: '', with: '' });
  }

  /** Deletes what was deleted before for good. */
  async removeForGood(version) {
    const name = this.params.name;
    const what = version ? `version ${version.version} of ${name}` : name;
    const ids = version ? [version.id] : [...new Set(this.status.versions.map((v) => v.id))];
    const done = await confirm({
      title: `Delete ${what} permanently?`,
      text: html`<p><b>Records that were written with ${plural(ids.length, 'this schema', 'these schemas')} can’t be read any more</b>, unless another subject has the same
        schema: consumers fail at each record with the id ${ids.join(', ')}. This can’t be taken back.</p>
        <label class="check"><input type="checkbox" required>No record with ${ids.length === 1 ? 'this id' : 'these ids'} is needed any more</label>`,
      button: 'Delete permanently',
      danger: true,
      act: async () => {
        await request(`${this.path}${version ? `/versions/${version.version}` : ''}?permanent=true`, { method: 'DELETE' });
        return `Deleted ${what} permanently.`;
      },
    });
    if (!done) return;
    if (version) this.choose({ version: '', with: '' });
    else this.app.go('/schemas');
  }
}
