import { html, nothing, render } from '../../vendor/lit-html.js';
import { api, part } from '../../api.js';
import { drawJSON, fields, isJSON, unescaped } from '../../json.js';
import { badge, bytes, copy, time, toast } from '../../ui.js';
import { canCopy } from './publish.js';

/** What is loaded at once when a message is opened, and what is drawn of a text at first. */
const opened = 64 * 1024;
const drawn = 20_000;

/** A message in a list. It shows one line, and opens. */
export class Message {
  /**
   * @param {string} topic
   * @param {any} data as the API sends it
   * @param {{publish: (m: any) => void, turned: (m: Message) => void, columns: () => string[], formats: Record<string, string>}} actions
   *   formats has the parameters key_format, value_format, context and bytes_with_length, if they are chosen
   */
  constructor(topic, data, actions) {
    this.topic = topic;
    this.data = data;
    this.actions = actions;
    this.id = `${data.partition}:${data.offset}`;
    this.path = `topics/${part(topic)}/messages/${data.partition}/${data.offset}`;
    /** How the key and the value are shown: json, text or hex, and whether all of it. */
    this.forms = {};
    this.whole = {};
    this.node = document.createElement('details');
    this.node.className = 'message';
    this.node.addEventListener('toggle', () => this.turn());
    this.draw();
  }

  /** Loads more of a message that was opened, if it is not too long. */
  async turn() {
    this.draw();
    this.actions.turned(this);
    const d = this.data;
    const cut = [d.key, d.value].filter((part) => part?.cut);
    const incomplete = cut.length || (d.headers_cut && d.size <= opened);
    if (this.node.open && incomplete && cut.every((part) => part.size <= opened)) await this.complete();
  }

  async complete() {
    try {
      this.data = await api(`${this.path}?${new URLSearchParams(this.actions.formats)}`);
    } catch (e) {
      toast(e.message, 'bad');
    }
    this.draw();
  }

  draw() {
    const d = this.data;
    render(html`
      <summary>
        <span class="mono">${time(d.time)}</span>
        <span class="mono number"><span class="narrow">partition </span>${d.partition}</span>
        <span class="mono number"><span class="narrow">offset </span>${d.offset}</span>
        <span class="mono cut">${line(d.key) ?? html`<i class="quiet">no key</i>`}</span>
        ${this.cells()}
      </summary>
      ${this.node.open ? this.details() : nothing}`, this.node);
  }

  /** The JSON fields of the value, by path. */
  fields() {
    return fields(this.data.value);
  }

  /** The chosen fields of the value, or all of it if none is chosen or it has none. */
  cells() {
    const { value } = this.data;
    const columns = this.actions.columns();
    const found = columns.length ? this.fields() : new Map();
    if (!found.size) return html`<span class="mono cut">${messageBadge(value)}${line(value) ?? badge('tombstone')}</span>`;
    const absent = value.cut ? html`<i class="quiet" title="Not in the part of the value that is loaded">unknown</i>` : nothing;
    return html`<span class="cells">${columns.map((path) => html`<span class="mono cut">${found.get(path)?.slice(0, 300) ?? absent}</span>`)}</span>`;
  }

  details() {
    const d = this.data;
    return html`<div class="body">
      <dl class="pairs">
        <dt>Time</dt><dd>${time(d.time)} <span class="quiet">= ${d.time}</span></dd>
        <dt>Size</dt><dd>${bytes(d.size)}</dd>
        ${d.headers.length ? html`<dt>Headers</dt><dd><table class="headers"><tbody>
          ${d.headers.map((h) => html`<tr><td class="mono">${h.name}</td><td class="mono">${header(h.value)}</td></tr>`)}
          ${d.more_headers ? html`<tr><td class="quiet" colspan="2">and ${d.more_headers} more, which a download has</td></tr>`
            : d.headers_cut ? html`<tr><td class="quiet" colspan="2">Long headers are cut. A download has all of them.</td></tr>` : nothing}
        </tbody></table></dd>` : nothing}
      </dl>
      ${this.part('key', 'Key')}
      ${this.part('value', 'Value')}
      <div class="bar">
        <button @click=${() => this.copyLink()}>Copy link</button>
        ${canCopy(d) ? html`<button @click=${() => this.actions.publish(d)}>Produce again…</button>` : nothing}
      </div>
    </div>`;
  }

  /** Draws the key or the value. */
  part(name, title) {
    const p = this.data[name];
    if (!p) return html`<section class="part"><header><h3>${title}</h3></header><span class="quiet">${name === 'value'
      ? 'None: in a compacted topic, this deletes the key.' : 'None'}</span></section>`;
    const text = p.text ?? '';
    const forms = [];
    if (text && !p.cut && isJSON(text) && (p.type || this.actions.formats[`${name}_format`] !== 'text')) forms.push('json');
    if (text || !p.size) forms.push('text');
    if (!p.schema || p.bytes) forms.push('hex');
    const form = forms.includes(this.forms[name]) ? this.forms[name] : forms[0];
    const long = (form === 'hex' ? p.size * 4 : text.length) > drawn && !this.whole[name];
    const choose = (f) => {
      this.forms[name] = f;
      this.draw();
    };
    return html`<section class="part" aria-label=${title}>
      <header>
        <h3>${title}</h3>
        ${p.schema ? html`<span class="quiet">
          ${[p.type?.toLowerCase(), `schema ${p.schema}`, p.message && `message ${p.message}`].filter(Boolean).join(', ')}</span>` : nothing}
        <div class="actions">
          ${forms.length > 1
            ? forms.map((f) => html`<button class="small" aria-pressed=${f === form} @click=${() => choose(f)}>${names[f]}</button>`) : nothing}
          ${text && !p.cut ? html`<button class="small" @click=${() => copy(text, `The ${name} is copied.`)}>Copy</button>` : nothing}
          ${name === 'value' && p.size ? html`<a class="button small" download href="/console/api/${this.path}/value">Save</a>` : nothing}
        </div>
      </header>
      ${p.unreadable ? html`<div class="quiet">It can't be decoded: ${p.unreadable}</div>` : nothing}
      ${form === 'json' && !long ? drawJSON(text)
        : html`<pre>${form === 'hex' ? dump(bytesOf(p), long ? drawn / 4 : Infinity) : long ? text.slice(0, drawn) : text}</pre>`}
      ${long || p.cut ? html`<button class="small" @click=${() => this.showAll(name)}>${p.cut && p.size > maxShown
        ? `Show the first ${bytes(maxShown)} of ${bytes(p.size)}` : `Show all ${bytes(p.size)}`}</button>` : nothing}
    </section>`;
  }

  async showAll(name) {
    this.whole[name] = true;
    if (this.data[name].cut) await this.complete();
    else this.draw();
  }

  copyLink() {
    const { partition, offset } = this.data;
    const query = new URLSearchParams({ partition, from: `offset:${offset}`, open: this.id, ...this.actions.formats });
    copy(`${location.origin}/console/topics/${part(this.topic)}?${query}`, 'The link to this record is copied.');
  }
}

/** How much the node sends of one message. */
const maxShown = 1024 * 1024;

const names = { json: 'JSON', text: 'Text', hex: 'Hex' };

/** The beginning of a key or value on one line. Undefined is null. */
function line(p) {
  if (!p) return undefined;
  if (p.text) return unescaped(p).slice(0, 300);
  return p.bytes ? hex(decode(p.bytes).subarray(0, 40)) : html`<i class="quiet">empty</i>`;
}

const header = (value) => (value === null ? html`<i class="quiet">null</i>` : value.text ?? (value.bytes ? hex(decode(value.bytes)) : ''));

/** The name of a Protobuf message, without its package. */
const messageBadge = (p) => (p?.message ? html`${badge(p.message.split('.').at(-1))} ` : nothing);

const decode = (base64) => Uint8Array.from(atob(base64), (c) => c.charCodeAt(0));
const bytesOf = (p) => (p.bytes ? decode(p.bytes) : new TextEncoder().encode(p.text ?? ''));
const hex = (data) => Array.from(data, (b) => b.toString(16).padStart(2, '0')).join(' ');

/** Lines with an offset, 16 bytes, and the characters among them. */
function dump(data, limit) {
  const all = [];
  for (let at = 0; at < Math.min(data.length, limit); at += 16) {
    const row = data.subarray(at, at + 16);
    const characters = Array.from(row, (b) => (b >= 32 && b < 127 ? String.fromCharCode(b) : '·')).join('');
    all.push(`${at.toString(16).padStart(6, '0')}  ${hex(row).padEnd(48)} ${characters}`);
  }
  return all.join('\n');
}

/** Messages in the order of time. Adding some moves no other, so what is open or has the focus stays so. */
export class MessageList {
  /** @param {boolean} newest whether the newest is on top */
  constructor(newest) {
    this.newest = newest;
    this.all = [];
    this.ids = new Set();
    this.node = document.createElement('div');
    this.node.className = 'messages panel';
    this.node.addEventListener('keydown', (e) => {
      const step = { ArrowDown: 'nextElementSibling', ArrowUp: 'previousElementSibling' }[e.key];
      const to = step && e.target.localName === 'summary' && e.target.parentElement[step];
      if (!to) return;
      e.preventDefault();
      to.querySelector('summary')?.focus();
    });
  }

  /** Adds a message at its place. One that is there already is ignored. */
  add(message) {
    if (this.ids.has(message.id)) return;
    this.ids.add(message.id);
    const sign = this.newest ? -1 : 1;
    const before = (a, b) => {
      const sameLog = a.partition === b.partition;
      return sign * (sameLog ? a.offset - b.offset : a.time - b.time || a.partition - b.partition) < 0;
    };
    let at = this.all.length;
    if (at && before(message.data, this.all[0].data)) at = 0;
    while (at > 0 && before(message.data, this.all[at - 1].data)) at--;
    this.node.insertBefore(message.node, this.all[at]?.node ?? null);
    this.all.splice(at, 0, message);
  }

  /** Removes the last messages beyond a limit, and reports whether there were any. */
  shorten(limit) {
    const last = this.all.splice(limit);
    for (const m of last) {
      m.node.remove();
      this.ids.delete(m.id);
    }
    return last.length > 0;
  }
}
