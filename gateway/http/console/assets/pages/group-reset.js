import { html, nothing } from '../vendor/lit-html.js';
import { api, part } from '../api.js';
import { Page } from '../page.js';
import { count, plural, table, timeField, timeOf, toast } from '../ui.js';

/** Resets the offsets of a group, after a look at what that changes. The choices are in the URL. */
export default class GroupReset extends Page {
  title = 'Reset offsets';
  every = 5000;
  moves = [];
  /** What the fields begin with. They are never set again, which would end what is being typed. */
  first = { time: this.query('time'), offset: this.query('offset') };

  crumbs() {
    return [['Groups', '/groups'], [this.params.name, `/groups/${part(this.params.name)}`]];
  }

  path(rest = '') {
    return `groups/${part(this.params.name)}${rest}`;
  }

  async load(signal) {
    this.group = await api(this.path(), { signal });
    this.previewFailed = false;
    try {
      await this.preview(signal);
    } catch (failure) {
      Object.assign(this, { previewed: undefined, previewFailed: true }); // an outdated preview must not be committed
      throw failure;
    }
  }

  async preview(signal) {
    this.all ??= await api(this.path('/offsets?to=end'), { signal });
    const target = this.target();
    let moves = [];
    let rejection;
    try {
      if (target) moves = await api(this.path(`/offsets?${target}`), { signal });
    } catch (failure) {
      if (failure.status !== 422) throw failure;
      rejection = failure; // the choice is wrong, and the page is current
    }
    if (String(target) !== String(this.target())) return; // another choice was made meanwhile
    Object.assign(this, { moves, rejection, previewed: String(target) });
  }

  /** What the form says, or undefined while it is not complete. */
  target() {
    const to = this.query('to', 'start');
    const target = new URLSearchParams({ to, topic: this.query('topic'), partition: this.query('partition') });
    if (to === 'start' || to === 'end') return target;
    const at = to === 'time' ? timeOf(this.query('time')) : parseFloat(this.query('offset'));
    if (Number.isNaN(at)) return undefined;
    target.set('at', at);
    return target;
  }

  choose(parameters) {
    this.failure = undefined;
    this.show(parameters);
    this.reload();
  }

  view() {
    const { members } = this.group;
    const topics = [...new Set(this.all.map((m) => m.topic))];
    const topic = this.query('topic');
    const partitions = this.all.filter((m) => m.topic === topic).map((m) => m.partition);
    const current = this.previewed === String(this.target());
    const changed = current ? this.moves.filter((m) => m.from !== m.to) : [];
    const failure = this.failure ?? (current && this.rejection);
    return html`
      ${members.length ? this.occupied(members) : nothing}
      ${this.group.type === 'share' ? html`<div class="notice">These are the start offsets of a share group. After a reset it gets all records from
        there on, also those that it had finished.</div>` : nothing}
      <form class="panel" @submit=${(e) => this.reset(e, changed)}>
        <div class="body stack">
          <fieldset>
            <legend>Where should the group continue?</legend>
            ${this.choice('start', 'At the start', 'It reads everything again.')}
            ${this.choice('end', 'At the end', 'It skips all records that are there now.')}
            ${this.choice('time', 'At a time', html`<span @input=${(e) => this.choose({ to: 'time', time: e.target.value })}>
              ${timeField({ name: 'time', label: 'Time', first: this.first.time })}</span>`)}
            ${this.choice('offset', 'At an offset', html`<input type="number" min="0" aria-label="Offset" value=${this.first.offset}
              @input=${(e) => this.choose({ to: 'offset', offset: e.target.value })}>`)}
          </fieldset>
          <div class="bar">
            <label>In <select aria-label="Topic" @change=${(e) => this.choose({ topic: e.target.value, partition: '' })}>
              <option value="">all topics</option>${topics.map((t) => html`<option ?selected=${t === topic}>${t}</option>`)}
            </select></label>
            ${topic
              ? html`<select aria-label="Partition" @change=${(e) => this.choose({ partition: e.target.value })}>
                  <option value="" .selected=${!this.query('partition')}>all partitions</option>
                  ${partitions.map((p) => html`<option value=${p} .selected=${String(p) === this.query('partition')}>partition ${p}</option>`)}
                </select>`
              : nothing}
          </div>
          ${failure ? html`<div class="notice bad" role="alert">${failure.message}</div>` : nothing}
          <div class="bar">
            <button class="main" ?disabled=${members.length > 0 || !changed.length || this.busy}>
              ${changed.length ? `Reset ${plural(changed.length, 'partition')}` : 'Reset'}</button>
            <span role="status">${current ? this.summary(changed) : ''}</span>
          </div>
        </div>
      </form>
      <h2>What changes</h2>
      ${table(this, current ? this.moves : [], columns, { empty: this.withoutMoves(current) })}`;
  }

  withoutMoves(current) {
    if (!this.target()) return 'Choose a time or an offset to see what changes.';
    if (current) return this.rejection ? 'Choose another time or offset.' : 'The group has committed no offsets.';
    return this.previewFailed ? 'The new offsets could not be determined.' : 'Loading…';
  }

  occupied(members) {
    const clients = [...new Set(members.map((m) => `${m.client} at ${m.host.replace(/^\//, '')}`))];
    const one = members.length === 1;
    return html`<div class="notice warn" role="status">The group has ${plural(members.length, 'member')}, which would continue at ${one ? 'its own position' : 'their own positions'}.
      Stop ${one ? 'this consumer' : 'these consumers'} first: ${clients.slice(0, 5).join(', ')}${clients.length > 5 ? ` and ${clients.length - 5} more` : ''}.
      This page notices when ${one ? 'it is' : 'they are'} gone. After a crash that takes as long as the session timeout.</div>`;
  }

  choice(value, title, more) {
    return html`<div class="choice"><label><input type="radio" name="to" value=${value} .checked=${this.query('to', 'start') === value}
      @change=${() => this.choose({ to: value })}> ${title}</label> <span class=${typeof more === 'string' ? 'quiet' : ''}>${more}</span></div>`;
  }

  summary(changed) {
    const again = changed.reduce((sum, m) => sum + m.again, 0);
    const skipped = changed.reduce((sum, m) => sum + m.skipped, 0);
    const parts = [];
    if (again) parts.push(`reads ${plural(again, 'record')} again`);
    if (skipped) parts.push(`skips ${plural(skipped, 'record')}`);
    if (!changed.length) return this.target() ? 'Nothing changes.' : '';
    const lag = this.moves.reduce((sum, m) => sum + m.lag, 0);
    const outside = this.moves.filter((m) => m.outside).length;
    const nearest = outside ? `That offset is not in ${plural(outside, 'partition')}, where the nearest one is taken. ` : '';
    return `${nearest}${parts.length ? `The group ${parts.join(' and ')}. ` : ''}Its lag in these partitions will be ${count(lag)}.`;
  }

  async reset(e, changed) {
    e.preventDefault();
    if (this.busy || !changed.length) return;
    Object.assign(this, { busy: true, failure: undefined });
    this.update();
    try {
      await api(this.path('/offsets'), { body: { offsets: changed.map((m) => ({ topic: m.topic, partition: m.partition, offset: m.to })) } });
      toast(`The offsets of ${this.params.name} were reset.`);
      this.app.go(`/groups/${part(this.params.name)}`);
    } catch (failure) {
      Object.assign(this, { busy: false, failure });
      this.update();
      this.reload();
    }
  }
}

const columns = [
  { title: 'Topic', value: (m) => m.topic },
  { title: 'Partition', value: (m) => m.partition, number: true },
  { title: 'Offset now', value: (m) => m.from, cell: (m) => (m.from < 0 ? html`<span class="quiet">none</span>` : count(m.from)), number: true },
  { title: 'New offset', value: (m) => m.to,
    cell: (m) => count(m.to) + (m.outside ? (m.lag ? ', the start' : ', the end') : ''), number: true },
  { title: 'Effect', value: (m) => m.again - m.skipped,
    cell: (m) => html`<span class="line">${m.again ? `reads ${plural(m.again, 'record')} again` : m.skipped ? `skips ${plural(m.skipped, 'record')}` : m.from < 0 ? 'begins there' : 'stays'}</span>` },
  { title: 'Lag afterwards', value: (m) => m.lag, cell: (m) => count(m.lag), number: true },
];
