import { html, nothing } from '../vendor/lit-html.js';
import { part, request } from '../api.js';
import { Page } from '../page.js';
import { pretty } from '../schema-text.js';
import { difference, levels, subjectPath, subjectStatus, typeNames } from '../schema-view.js';
import { panel, toast } from '../ui.js';

/** How long somebody must have stopped typing before a schema is checked, in milliseconds. */
const pause = 400;

/** A new version of a subject, which is checked while it is written. */
export default class Register extends Page {
  title = 'Register a schema';
  every = 0;
  type = 'AVRO';
  text = '';
  references = [];

  crumbs() {
    return [['Schemas', '/schemas'], [this.params.name, subjectPath(this.params.name)]];
  }

  async load(signal) {
    const name = this.params.name;
    this.status = await subjectStatus(name, signal);
    if (!this.status.versions || this.status.deleted) return;
    const last = await request(`/subjects/${part(name)}/versions/latest`, { signal });
    this.type = last.schemaType ?? 'AVRO';
    this.last = pretty(this.type, last.schema);
    if (this.text) return;
    this.text = this.last;
    this.references = last.references ?? [];
  }

  close() {
    clearTimeout(this.timer);
  }

  view() {
    const s = this.status;
    const changed = this.last !== undefined && this.text !== this.last;
    return html`
      <p>${this.last === undefined ? html`This becomes the first version of <b>${s.name}</b>.` : html`This becomes the version after ${s.version} of <b>${s.name}</b>. Its
        compatibility is ${s.level}: ${levels[s.level].split('. ')[0].toLowerCase()}.`}</p>
      ${panel('Schema', html`<form class="body form" @submit=${(e) => this.register(e)}>
        <label class="field"><span>Type</span><select @change=${(e) => this.change({ type: e.target.value })}>
          ${Object.entries(typeNames).map(([type, name]) => html`<option value=${type} ?selected=${type === this.type}>${name}</option>`)}</select></label>
        <label class="field"><span>Text</span><textarea class="code" rows="16" required spellcheck="false" .value=${this.text}
          @input=${(e) => this.change({ text: e.target.value })}></textarea></label>
        ${this.references.map((r, i) => this.reference(r, i))}
        <div><button type="button" @click=${() => this.change({ references: [...this.references, { name: '', subject: '', version: 1 }] })}>Refer to another schema</button></div>
        <div aria-live="polite">${this.verdict()}</div>
        <div class="bar"><button class="main" ?disabled=${this.busy || this.problems?.length}>${this.busy ? 'Registering…' : 'Register'}</button>
          <a class="button" href="/console${subjectPath(s.name)}">Cancel</a></div>
      </form>`)}
      ${changed ? html`<div class="panel"><div class="sides"><h2>Version ${s.version}</h2><h2>New</h2></div>
        ${difference(this.last, this.text, this.all, () => { this.all = true; this.update(); })}</div>` : nothing}`;
  }

  reference(r, i) {
    const field = (name, text, kind) => html`<label class="field"><span>${text}</span><input type=${kind} min="1" required .value=${String(r[name])}
      @input=${(e) => this.change({ references: this.references.with(i, { ...r, [name]: kind === 'number' ? e.target.valueAsNumber : e.target.value }) })}></label>`;
    return html`<fieldset class="bar"><legend>Refers to</legend>${field('name', 'Name in the schema', 'text')} ${field('subject', 'Subject', 'text')}
      ${field('version', 'Version', 'number')} <button type="button" @click=${() => this.change({ references: this.references.toSpliced(i, 1) })}>Remove</button></fieldset>`;
  }

  verdict() {
    if (this.failure) return html`<div class="notice bad" role="alert">${this.failure.message}</div>`;
    if (this.problems?.length) return html`<div class="notice bad">It can’t be registered with the level ${this.status.level}:<ul>${this.problems.map((p) => html`<li>${p}</li>`)}</ul></div>`;
    if (this.problems) return html`<div class="notice good">${this.last === undefined ? 'The schema is valid.' : 'The schema is valid, and compatible with the earlier versions.'}</div>`;
    return html`<div class="notice quiet">${this.timer ? 'Checking…' : 'It is checked while you write.'}</div>`;
  }

  change(what) {
    Object.assign(this, what, { problems: undefined, failure: undefined });
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.check(), pause);
    this.update();
  }

  body() {
    return { schema: this.text, schemaType: this.type, references: this.references };
  }

  async check() {
    const mine = this.timer;
    const result = {};
    try {
      const found = await request(`/compatibility/subjects/${part(this.params.name)}/versions?verbose=true`, { body: this.body() });
      result.problems = found.is_compatible ? [] : found.messages;
    } catch (e) {
      result.failure = e;
    }
    if (mine !== this.timer) return; // it was changed since
    Object.assign(this, result, { timer: undefined });
    this.update();
  }

  async register(e) {
    e.preventDefault();
    this.busy = true;
    this.update();
    const name = this.params.name;
    try {
      const { id } = await request(`/subjects/${part(name)}/versions`, { body: this.body() });
      const known = this.status.versions?.find((v) => v.id === id && !v.deleted);
      toast(known ? `${name} has this schema already: it is version ${known.version}.` : `Registered the schema with the id ${id}.`);
      this.app.go(subjectPath(name) + (known ? '?version=' + known.version : ''));
    } catch (failure) {
      Object.assign(this, { busy: false, failure });
      this.update();
    }
  }
}
