import { html, nothing } from '../../vendor/lit-html.js';
import { api, part, request } from '../../api.js';
import { confirm } from '../../dialog.js';
import { toast } from '../../ui.js';

/** Whether the API has sent all of a record, so that a copy can be exact. A header's name that is not UTF-8 arrives with U+FFFD. */
export const canCopy = (m) => !m.key?.cut && !m.value?.cut && !m.headers_cut && !m.headers.some((h) => h.name.includes('\ufffd'));

/**
 * Asks for a message, and publishes it.
 * @param {any} [like] a message to begin with. What is not changed in the form keeps its bytes
 * @param {Record<string, string>} formats the parameters of the page's URL that say how records are read
 * @returns {Promise<boolean>} whether a message was published
 */
export async function publish(topic, path, partitions, like, formats) {
  const { context } = formats;
  const query = new URLSearchParams(Object.entries(formats).filter(([name]) => !name.endsWith('_format'))).toString();
  const subject = context ? `:.${context.replace(/^\./, '')}:${topic}` : topic;
  let keySchema, valueSchema;
  try {
    [keySchema, valueSchema] = await Promise.all([latest(`${subject}-key`), latest(`${subject}-value`)]);
  } catch (e) { // plain text would be unreadable for consumers that expect a schema
    toast(`Can't look up the schemas of ${topic}: ${e.message}`, 'bad');
    return false;
  }
  const key = new Field('key', keySchema, like?.key, formats.key_format);
  const value = new Field('value', valueSchema, like?.value, formats.value_format);
  const shownHeaders = (like?.headers ?? []).filter((h) => !schemaHeaders.includes(h.name));
  const headerText = shownHeaders.map((h) => `${h.name}: ${h.value ? textOf(h.value) : '(null)'}`).join('\n');
  const fixedHeaders = !shownHeaders.every(fitsLine);
  let partitionChosen = false;
  // Another key belongs into the partition that it chooses.
  const followKey = (form) => {
    if (like && !partitionChosen) form.elements.partition.value = key.isUnchanged(new FormData(form)) ? like.partition : '';
  };
  return confirm({
    title: `Produce to ${topic}`,
    button: 'Produce',
    text: html`<div class="fields" @input=${(e) => { if (e.target.name.startsWith('key')) followKey(e.target.form); }}>
      <label class="field wide"><span>Key</span>
        ${key.text.includes('\n')
          ? html`<textarea name="key" class="short" spellcheck="false" ?readonly=${key.fixed} .value=${key.text}></textarea>`
          : html`<input name="key" class="mono" autocomplete="off" spellcheck="false" ?readonly=${key.fixed} value=${key.text}
            placeholder=${like?.key ? 'empty' : 'none'}>`}
        <small>Records with the same key are in the same partition, in order.</small></label>
      ${key.options()}
      <label class="field wide"><span>Value</span>
        <textarea name="value" spellcheck="false" ?readonly=${value.fixed} .value=${value.text}
          @input=${(e) => { e.target.form.elements.tombstone.checked = false; }}></textarea></label>
      ${value.options()}
      <label class="check wide"><input type="checkbox" name="tombstone" ?checked=${like && !like.value}>
        Tombstone: no value, which deletes the key in a compacted topic</label>
      <label class="field wide"><span>Headers</span>
        <textarea name="headers" class="short" spellcheck="false" placeholder="trace-id: 1f" ?readonly=${fixedHeaders} .value=${headerText}></textarea>
        <small>${fixedHeaders ? 'These headers are copied unchanged, as lines of text can’t hold them.' : 'One per line, as name: value.'}</small></label>
      <label class="field"><span>Partition</span>
        <input name="partition" type="number" min="0" max=${partitions ? partitions - 1 : nothing} placeholder="chosen by the key"
          value=${like?.partition ?? ''} @input=${() => { partitionChosen = true; }}></label>
    </div>`,
    act: async (given) => {
      const body = {
        key: given.get('key') || (like?.key && key.isUnchanged(given)) ? key.data(given) : null,
        value: given.get('tombstone') ? null : value.data(given),
        partition: given.get('partition') === '' ? null : Number(given.get('partition')),
      };
      // A header with the id of a schema describes the old bytes. New ones have their id before them.
      const outdated = [key, value].filter((f) => body[f.name]?.schema || (!f.was && body[f.name])
        || (f.was?.type && body[f.name]?.bytes === undefined))
        .map((f) => `__${f.name}_schema_id`);
      const copies = (like?.headers ?? []).map(({ name, value: v }) => ({ name, value: v?.text, bytes: v?.bytes, null: !v }))
        .filter(({ name }) => !outdated.includes(name));
      body.headers = fixedHeaders || given.get('headers') === headerText ? copies
        : [...headersOf(given.get('headers')), ...copies.filter((h) => schemaHeaders.includes(h.name))];
      const at = await api(`${path}/messages${query && `?${query}`}`, { body });
      for (const warning of at.warnings ?? []) toast(warning, 'bad');
      return `Produced to partition ${at.partition} at offset ${at.offset}.`;
    },
  });
}

const schemaHeaders = ['__key_schema_id', '__value_schema_id'];

/** The key or the value in the form. */
class Field {
  /**
   * @param {'key' | 'value'} name
   * @param {any} [schema] the latest version of its subject
   * @param {any} [was] the data of the record that is copied
   * @param {string} [format] the one that the list is read in
   */
  constructor(name, schema, was, format) {
    Object.assign(this, { name, schema, was });
    /** The format, if its bytes are not those of the text. */
    this.format = ['text', 'json'].includes(format) ? undefined : format;
    /** Whether the bytes can't be made of a text. */
    this.fixed = Boolean(was?.bytes && !was.type && (!this.format || was.unreadable));
    /** What the choice of the format begins with: the id of a schema, the format, or 0 for text. */
    this.first = String(was?.schema ?? this.format ?? (was ? 0 : schema?.id ?? 0));
    /** The text, with the line ends that a browser's fields have. */
    this.text = was ? textOf(was).replace(/\r\n?/g, '\n') : '';
  }

  /** The fields for the schema and the Protobuf message. */
  options() {
    const { name, schema, was, format } = this;
    if (this.fixed) return html`<small class="wide quiet">The ${name} is binary, and is copied unchanged.</small>`;
    if (!schema && !was?.schema && !format) return nothing;
    const option = (value, text) => html`<option value=${value} ?selected=${String(value) === this.first}>${text}</option>`;
    return html`
      <label class="field wide"><span>Format of the ${name}</span><select name="${name}-schema">
        ${was?.schema && was.schema !== schema?.id ? option(was.schema, `JSON, encoded with schema ${was.schema}`) : nothing}
        ${schema ? option(schema.id, `JSON, encoded with ${schema.subject} version ${schema.version}`) : nothing}
        ${format ? option(format, `Encoded as ${format}, like the list`) : nothing}
        ${option(0, 'Text as it is')}</select></label>
      ${was?.message || schema?.schemaType === 'PROTOBUF' ? html`<label class="field wide"><span>Protobuf message of the ${name}</span>
        <input name="${name}-message" class="mono" autocomplete="off" spellcheck="false" value=${was?.message ?? ''}
          placeholder="the first one of the schema"></label>` : nothing}`;
  }

  /** What the form has. */
  read(given) {
    const chosen = given.get(`${this.name}-schema`);
    const schema = Number(chosen) || 0;
    const format = chosen === this.format ? chosen : undefined;
    return { text: given.get(this.name), schema, format, message: (schema && given.get(`${this.name}-message`)?.trim()) || '' };
  }

  isUnchanged(given) {
    const { text, schema, format, message } = this.read(given);
    if (!this.was) return !text;
    return this.fixed || (text === this.text && String(format ?? schema) === this.first && message === (this.was.message ?? ''));
  }

  /** What to send. A text that had only CRLF gets it back after a change. */
  data(given) {
    const { was } = this;
    if (was && this.isUnchanged(given)) return was.bytes || !was.size ? { bytes: was.bytes ?? '' } : { text: was.text };
    const data = this.read(given);
    if (was?.text?.includes('\r\n') && !/(^|[^\r])\n/.test(was.text)) data.text = data.text.replaceAll('\n', '\r\n');
    return data;
  }
}

/** The text of data, or its bytes in hex. */
const textOf = (p) => p.text ?? Array.from(atob(p.bytes ?? ''), (c) => c.charCodeAt(0).toString(16).padStart(2, '0')).join(' ');

/** Whether a header stays the same as a line of the form name: value. */
const fitsLine = ({ name, value }) => value && !value.bytes && name && !name.includes(':')
  && [name, value.text ?? ''].every((text) => text === text.trim() && !/[\r\n]/.test(text));

/** The newest schema of a subject, or undefined. */
async function latest(subject) {
  try {
    return await request(`/subjects/${part(subject)}/versions/latest`);
  } catch (e) {
    if (e.status >= 400 && e.status < 500) return undefined; // there is none, or the user may not see it
    throw e;
  }
}

function headersOf(text) {
  return text.split('\n').filter((line) => line.trim()).map((line) => {
    const at = line.indexOf(':');
    if (at < 1) throw new Error(`“${line.trim()}” is not of the form name: value.`);
    return { name: line.slice(0, at).trim(), value: line.slice(at + 1).trim() };
  });
}
