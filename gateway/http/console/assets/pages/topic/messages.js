import { html, nothing } from '../../vendor/lit-html.js';
import { api, Failure, lines } from '../../api.js';
import { count, plural, time, timeField, timeOf, timeText, zoneName } from '../../ui.js';
import { chooseColumns, maxColumns } from './columns.js';
import { download } from './download.js';
import { notice, reasons, sum } from './left-out.js';
import { Message, MessageList } from './message.js';
import { publish } from './publish.js';
import { kinds, partitionChoices, partitionsInWords, split } from './selection.js';
import { TopicPage } from './topic.js';

/** How many messages are added at once, how many a list that follows the topic keeps, and how often it looks for new ones. */
const step = 50;
const kept = 1000;
const pollInterval = 1000;

/** How keys and values without a schema can be read. */
const formats = {
  '': 'automatic', text: 'text', json: 'JSON', hex: 'hex',
  short: 'Short', integer: 'Integer', long: 'Long', float: 'Float', double: 'Double', uuid: 'UUID',
};

/**
 * Messages of a topic: found, followed, published and saved. What is searched is in the URL, and in asked. The form has its own fields,
 * so that typing changes no search before it is submitted.
 */
export default class Messages extends TopicPage {
  every = 0;
  progress = { searched: 0, total: 0, at: 0 };
  /** What the search before this one has searched. */
  searched = 0;

  async load(signal) {
    this.signal = signal;
    this.read();
    await this.restart();
    if ([0, 401].includes(this.failure?.status)) throw this.failure; // to try again, or to log in
    const open = this.query('open');
    if (open) this.pin(open);
  }

  close() {
    super.close();
    clearTimeout(this.timer);
  }

  /** Reads what to search from the URL. */
  read() {
    const given = new URLSearchParams(location.search);
    const [from, start] = split(given.get('from') ?? 'newest');
    this.from = from;
    this.start = start;
    this.until = given.get('until') ?? '';
    /** What the fields begin with. It does not follow them, which would end what is being typed. */
    this.first = { start, until: this.until };
    this.zone = given.get('zone') ?? zoneName;
    this.partition = given.get('partition') ?? '';
    const ofReading = ['key_format', 'value_format', 'context', 'bytes_with_length'];
    this.formats = Object.fromEntries([...given].filter(([name, format]) => ofReading.includes(name) && format));
    this.live = given.get('live') !== null;
    this.columns = given.getAll('column').slice(0, maxColumns);
    this.conditions = given.getAll('find').map(split);
    if (!this.conditions.length) this.conditions = [['text', '']];
    this.asked = this.parameters();
  }

  /** The parameters for what the form says, for the API and for the URL of the page. */
  parameters() {
    const all = new URLSearchParams(this.formats);
    if (this.from !== 'newest') all.set('from', this.from + (this.start && ':' + this.start));
    if (this.until) all.set('until', this.until);
    if (this.partition !== '') all.set('partition', this.partition);
    for (const [kind, text] of this.conditions) if (text.trim()) all.append('find', `${kind}:${text}`);
    if (this.conditions.some(([, text]) => /\d{4}-\d\d-\d\d/.test(text))) all.set('zone', this.zone);
    return all;
  }

  get filtered() {
    return this.asked.has('find') || this.asked.has('until');
  }

  /** Whether the list begins with the newest records. */
  get newest() {
    return !this.asked.has('from');
  }

  /** Whether the form says something else than what was searched. */
  get edited() {
    return String(this.parameters()) !== String(this.asked);
  }

  /** The parameters of a request that continues the list. */
  request(limit) {
    const all = new URLSearchParams(this.asked);
    all.set('limit', limit);
    if (this.topicID) all.set('topic_id', this.topicID);
    return all;
  }

  /** Searches what the form says, and puts it into the URL. */
  async submit() {
    if (this.from !== 'newest') this.live = false;
    this.asked = this.parameters();
    const text = this.address();
    if (text !== location.pathname + location.search) history.pushState(null, '', text);
    this.pinned = this.missing = this.downloaded = this.replaced = undefined;
    await this.restart();
    if (this.failure?.status === 401) this.reload(); // which leads to the login
  }

  address() {
    const all = new URLSearchParams(this.asked);
    if (this.live) all.set('live', 'yes');
    for (const path of this.columns) all.append('column', path);
    return location.pathname + (all.size ? '?' + all : '');
  }

  /** Begins a new list. It returns once the node has begun to answer. */
  restart() {
    this.clear();
    this.ends = this.topicID = undefined;
    return this.search();
  }

  /** Forgets what was found. */
  clear() {
    this.list = new MessageList(this.newest);
    this.next = this.result = undefined;
    this.searched = 0;
    this.shortened = this.interrupted = false;
    this.skipped = 0;
    this.progress = { searched: 0, total: 0, at: 0 };
    this.leftOut = this.undecoded = undefined;
  }

  /** Adds the next messages to the list. */
  search() {
    this.stop();
    const mine = (this.running = new AbortController());
    this.failure = this.result = undefined;
    const all = this.request(step);
    if (this.next) all.set('at', this.next.join());
    this.searched += this.progress.searched;
    if (!this.next) this.searched = 0;
    this.leftOut = sum(this.leftOut, this.progress.left_out);
    this.progress = { searched: 0, total: 0, at: 0 };
    this.update();
    return new Promise((begun) => this.receive(mine, all, begun).finally(begun));
  }

  async receive(mine, parameters, begun) {
    try {
      for await (const line of lines(`${this.at}/messages?${parameters}`, { signal: AbortSignal.any([mine.signal, this.signal]) })) {
        if (this.running !== mine) return; // what had arrived already when another search began
        if (line.message) this.add(line.message);
        if (line.progress) this.reach(line.progress);
        if (line.error) throw new Failure(500, line.error.error, line.error.code);
        if (line.end) this.finish(line.end);
        begun();
        this.later();
      }
    } catch (e) {
      if (e.name === 'AbortError') return;
      this.failure = e;
    }
    if (this.running === mine) this.running = undefined;
    this.later();
    this.follow();
  }

  /** Notes how far the search is, and from where another one would go on. */
  reach(progress) {
    this.progress = progress;
    this.next = progress.next;
    this.topicID = progress.topic_id;
    if (!this.ends && !progress.ends.includes(-1)) this.ends = progress.ends;
  }

  finish(end) {
    this.reach(end);
    this.ends ??= end.ends; // without those of partitions that can't be read
    this.result = end;
    this.undecoded ??= end.undecoded;
  }

  stop() {
    clearTimeout(this.timer);
    this.running?.abort();
    this.running = undefined;
  }

  /** Looks for new messages again and again, if that is chosen. */
  follow() {
    clearTimeout(this.timer);
    if (!this.live || this.signal.aborted || this.failure) return;
    this.timer = setTimeout(async () => {
      if (!document.hidden && this.ends && !this.running) await this.poll();
      this.follow();
    }, pollInterval);
  }

  /** Adds the messages that are newer than the last ones. */
  async poll() {
    const all = this.request(4 * step);
    all.set('since', this.ends.join());
    const { list } = this;
    try {
      for await (const line of lines(`${this.at}/messages?${all}`, { signal: this.signal })) {
        if (list !== this.list) return;
        if (line.message) this.add(line.message);
        if (line.error) throw new Failure(500, line.error.error, line.error.code);
        if (line.end) {
          const [failed] = Object.entries(line.end.failed ?? {});
          this.interrupted = failed && `partition ${failed[0]}: ${failed[1]}`;
          const hasFailed = (i) => line.end.failed?.[line.end.partitions[i]]; // its records are looked for again
          this.ends = line.end.ends.map((end, i) => Math.max(hasFailed(i) ? -1 : end, this.ends[i] ?? 0));
          if (!line.end.complete) this.skipped += line.end.unsearched ?? 0;
          this.leftOut = sum(this.leftOut, line.end.left_out);
          this.undecoded ??= line.end.undecoded;
        }
      }
      this.shortened = list.shorten(kept) || this.shortened;
      this.later();
    } catch (e) {
      if (list !== this.list) return;
      if (e.status === 404 || e.status === 409) this.lose(e);
      else if (e.status === 401) this.reload(); // which leads to the login
      else if (e.name !== 'AbortError' && e.status) this.failure = e;
      else this.interrupted = e.message; // a node that restarts is asked again
      this.later();
    }
  }

  /** Drops the records of a topic that was deleted. Once the node says that another one has its name, the list begins with that. */
  lose(failure) {
    this.pinned = undefined;
    if (failure.status === 409) {
      this.replaced = true;
      this.restart();
    } else {
      this.clear();
      this.interrupted = failure.message;
    }
  }

  setLive(live) {
    this.live = live;
    history.replaceState(null, '', this.address());
    this.update();
    this.follow();
  }

  add(data) {
    this.list.add(new Message(this.name, data, this.handlers()));
  }

  /** Draws the page with the next frame, and not for each message. */
  later() {
    this.frame ??= requestAnimationFrame(() => {
      this.frame = undefined;
      if (!this.signal.aborted) this.update();
    });
  }

  /** Keeps the message that is open in the URL, so that a colleague sees it, too. */
  turned(message) {
    const all = new URLSearchParams(location.search);
    if (message.node.open) all.set('open', message.id);
    else if (all.get('open') === message.id) all.delete('open');
    history.replaceState(null, '', location.pathname + (all.size ? '?' + all : ''));
  }

  /** Opens the message that the URL names. If the list does not have it, it is shown above. */
  async pin(id) {
    let message = this.list.all.find((m) => m.id === id);
    if (!message) {
      const [partition, offset] = id.split(':').map(Number);
      try {
        const data = await api(`${this.at}/messages/${partition}/${offset}?${new URLSearchParams(this.formats)}`, { signal: this.signal });
        message = this.list.all.find((m) => m.id === id) ?? new Message(this.name, data, this.handlers());
        if (!this.list.ids.has(id)) this.pinned = message;
      } catch (e) {
        if (e.name !== 'AbortError') this.missing = e.message;
      }
    }
    if (message) message.node.open = true;
    this.update();
  }

  handlers() {
    return { publish: (m) => this.publish(m), turned: (m) => this.turned(m), columns: () => this.columns, formats: this.formats };
  }

  buttons() {
    if (this.topic?.read_only) return nothing;
    return html`<button class="main" @click=${() => this.publish()}>Produce record</button>`;
  }

  async setColumns() {
    this.columns = await chooseColumns(this.columns, this.list.all);
    const all = new URLSearchParams(location.search);
    all.delete('column');
    for (const path of this.columns) all.append('column', path);
    history.replaceState(null, '', location.pathname + (all.size ? '?' + all : ''));
    for (const m of [this.pinned, ...this.list.all]) m?.draw();
    this.update();
  }

  async publish(like) {
    const done = await publish(this.name, this.at, this.topic?.partitions, like, this.formats);
    if (done && this.newest && this.ends && !this.running) await this.poll();
  }

  save() {
    return download(this, (report) => {
      this.downloaded = report;
      this.later();
    });
  }

  body() {
    return html`
      ${this.form()}
      ${this.failure ? html`<div class="notice bad" role="alert">
        ${this.failure.message} <button @click=${() => this.restart()}>Try again</button></div>` : nothing}
      ${this.missing ? html`<div class="notice warn">${this.missing}</div>` : nothing}
      ${this.replaced ? html`<div class="notice" role="status">The topic was deleted and created again. The list shows the new one.</div>` : nothing}
      ${this.downloaded ?? nothing}
      ${this.pinned ? html`<div class="messages panel">${this.pinned.node}</div>` : nothing}
      ${this.state()}
      ${this.list.all.length ? html`
        <div>
          <div class="messages-head" aria-hidden="true">
            <span>Time</span><span class="number">Partition</span><span class="number">Offset</span><span>Key</span>
            <span class="cells">${this.columns.length ? this.columns.map((path) => html`<span class="cut" title=${path}>${path}</span>`) : 'Value'}</span>
          </div>
          ${this.list.node}
        </div>` : nothing}
      ${this.more()}
      <p class="quiet">The list shows what consumers with <code>read_committed</code> get: no aborted records, and nothing from the start of an open
        transaction on. The topic's record count includes these, and transaction markers.</p>`;
  }

  /** Changes the form's state, and searches unless a field is incomplete. */
  choose(form, changes) {
    Object.assign(this, changes);
    this.update();
    form.requestSubmit();
  }

  form() {
    const chooseFrom = ({ target: { form, value: from } }) => {
      const start = { time: String(Date.now() - 3600_000), offset: '0' }[from] ?? '';
      this.choose(form, { from, start, first: { ...this.first, start } });
    };
    const chooseFormat = (name, { form, value }) => {
      this.choose(form, { formats: Object.fromEntries(Object.entries({ ...this.formats, [name]: value }).filter(([, chosen]) => chosen)) });
    };
    const option = (value, text, current) => html`<option value=${value} .selected=${value === current}>${text}</option>`;
    const format = (name, title) => html`<select aria-label="${title} without a schema" title="How ${title.toLowerCase()} without a schema are read"
      @change=${(e) => chooseFormat(name, e.target)}>
      ${Object.entries(formats).map(([value, text]) => option(value, `${title}: ${text}`, this.formats[name] ?? ''))}</select>`;
    const timeInput = (name, label, required) => html`<span
      @input=${({ target: { value } }) => { this[name] = value && String(timeOf(value)); }}>
      ${timeField({ name, label, required, first: this.first[name] && timeText(Number(this.first[name])) })}</span>`;
    return html`<form class="query" @input=${(e) => e.target.localName === 'input' && this.update()}
      @submit=${(e) => { e.preventDefault(); this.submit(); }}>
      <div class="bar">
        <select name="from" aria-label="Begin with" @change=${chooseFrom}>
          ${option('newest', 'Newest first', this.from)}${option('oldest', 'Oldest first', this.from)}
          ${option('time', 'From a time', this.from)}${option('offset', 'From an offset', this.from)}
        </select>
        ${this.from === 'time' ? timeInput('start', 'Time', true) : nothing}
        ${this.from === 'offset' ? html`<input type="number" min="0" required aria-label="Offset" value=${this.first.start}
          @input=${(e) => { this.start = e.target.value; }}>` : nothing}
        <label class="bar" title="Only records before this time">until ${timeInput('until', 'Until')}</label>
        <select aria-label="Partition" @change=${(e) => this.choose(e.target.form, { partition: e.target.value })}>
          ${partitionChoices(this.topic?.partitions, this.partition).map((p) => option(p, partitionsInWords(p), this.partition))}
        </select>
        ${format('key_format', 'Keys')}${format('value_format', 'Values')}
        ${this.newest ? html`<button type="button" class=${this.live ? 'on' : ''} @click=${() => this.setLive(!this.live)}
          title=${this.live ? 'New records appear on top' : 'Show new records as they arrive'}>${this.live ? 'Pause' : 'Follow'}</button>` : nothing}
        <button type="button" class="end" @click=${() => this.setColumns()}>Columns…</button>
        <button type="button" @click=${() => this.save()}>Download…</button>
      </div>
      ${this.conditions.map((c, i) => this.condition(c, i))}
      <div class="quiet">Times are in ${zoneName}${this.zone === zoneName
        ? ', also in conditions' : `, and those in conditions in ${this.zone}`}.
        ${this.edited ? html`<b class="warn">Press Search to apply your changes.</b>` : nothing}</div>
    </form>`;
  }

  condition(c, i) {
    const last = i === this.conditions.length - 1;
    return html`<div class="bar">
      <select aria-label="What to search" @change=${(e) => { c[0] = e.target.value; this.update(); }}>
        ${Object.entries(kinds).map(([kind, [text]]) => html`<option value=${kind} .selected=${kind === c[0]}>${text}</option>`)}
      </select>
      <input type="search" aria-label="Condition" placeholder=${kinds[c[0]]?.[1] ?? ''} .value=${c[1]}
        @input=${(e) => { c[1] = e.target.value; }}>
      ${this.conditions.length > 1 ? html`<button type="button" aria-label="Remove this condition"
        @click=${(e) => this.choose(e.target.form, { conditions: this.conditions.toSpliced(i, 1) })}>×</button>` : nothing}
      ${last ? html`
        <button type="button" title="Another condition, which must hold, too" @click=${() => {
          this.conditions.push(['field', '']);
          this.update();
        }}>And…</button>
        <button class="main">Search</button>` : nothing}
    </div>`;
  }

  /** What the search does, or has done. */
  state() {
    const { searched, total, at } = this.progress;
    const where = at ? `, now at records of ${time(at).slice(0, 19)}` : '';
    if (this.running) {
      return html`<div class="bar" role="status">
        <progress max=${total || 1} value=${searched}></progress>
        <span>${this.filtered ? `Searched ${count(this.searched + searched)} of ${count(this.searched + total)}${where}` : 'Loading…'}</span>
        <button @click=${() => { this.stop(); this.update(); }}>Stop</button>
      </div>`;
    }
    const failed = Object.entries(this.result?.failed ?? {});
    const leftOut = reasons({
      left_out: sum(this.leftOut, this.progress.left_out), undecoded: this.undecoded, uncommitted: this.live ? 0 : this.progress.uncommitted,
    });
    const unsearched = this.result ? this.result.unsearched : total - searched;
    return html`
      ${failed.length ? html`<div class="notice warn">
        ${failed.length === 1 ? `Partition ${failed[0][0]}` : `${failed.length} partitions`} can't be read: ${failed[0][1]}
        ${unsearched && !this.filtered && this.result.complete ? `(at least ${plural(unsearched, 'offset')} left out)` : nothing}</div>` : nothing}
      ${leftOut.length ? notice('warn', 'Records may be missing.', leftOut) : nothing}
      ${this.live && this.interrupted ? html`<div class="notice warn">New records can't be read at the moment: ${this.interrupted}</div>` : nothing}
      ${this.skipped ? html`<div class="notice">
        New records come faster than they can be shown: the list has skipped ${plural(this.skipped, 'offset')}.</div>` : nothing}
      ${this.filtered && !this.failure ? html`<div class="quiet" role="status">
        ${plural(this.list.all.length, 'record')} found among ${count(this.searched + searched)}${where}.
        ${unsearched > 0 ? `Not searched yet: ${plural(unsearched, 'offset')}.` : nothing}
        ${this.asked.getAll('find').some((c) => /^(key|text):(\s|.*\s$)/.test(c))
          ? html`<b class="warn">A condition begins or ends with a space, which must match, too.</b>` : nothing}</div>` : nothing}
      ${!this.list.all.length && this.result?.complete && !failed.length && !this.filtered
        ? html`<div class="panel empty">${this.live ? 'Waiting for records…' : 'There are no records here.'}</div>` : nothing}`;
  }

  /** The button that goes on behind the last message. */
  more() {
    if (this.running || this.failure || !this.next || this.result?.complete) return nothing;
    if (this.shortened) return html`<div class="quiet">The list keeps ${count(kept)} records. Search again to see older ones.</div>`;
    const text = this.filtered ? 'Continue search' : this.newest ? 'Show older' : 'Show more';
    return html`<div><button @click=${() => this.search()}>${text}</button></div>`;
  }
}
