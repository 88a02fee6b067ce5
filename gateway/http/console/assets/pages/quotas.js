import { html, nothing } from '../vendor/lit-html.js';
import { api } from '../api.js';
import { AccessPage } from '../access-view.js';
import { confirm } from '../dialog.js';
import { bytes, count, table } from '../ui.js';

/** The limits: Kafka's names, a title, the unit in which people enter them, and its size. */
const limits = [
  ['producer_byte_rate', 'Producing', 'MiB per second', 2 ** 20],
  ['consumer_byte_rate', 'Consuming', 'MiB per second', 2 ** 20],
  ['request_percentage', 'CPU', 'percent of one', 1],
  ['controller_mutation_rate', 'Partitions', 'created and deleted per second', 1],
  ['connection_creation_rate', 'Connections', 'new ones per second', 1],
];

const ofAddress = 'connection_creation_rate';

/** How much each user, client or address may use of a node. */
export default class Quotas extends AccessPage {
  async fetch(signal) {
    this.quotas = await api('access/quotas', { signal });
  }

  buttons() {
    return html`<button class="main" @click=${() => this.choose()}>New quota…</button>`;
  }

  content() {
    return html`
      ${table(this, this.quotas, [
        { title: 'For', value: (q) => whom(q.entity) },
        ...limits.map(([key, title, unit, size]) => ({ title, number: true, value: (q) => q.limits[key] ?? -1,
          cell: (q) => (q.limits[key] === undefined ? '' : size > 1 ? bytes(q.limits[key]) + '/s' : `${count(q.limits[key])}${unit.startsWith('percent') ? ' %' : '/s'}`) })),
        { title: '', cell: (q) => html`<div class="bar end"><button @click=${() => this.edit(q)}>Change…</button> <button class="danger" @click=${() => this.remove(q)}>Delete…</button></div>` },
      ], { search: 'Search quotas', sort: 'For', empty: 'There are no quotas: clients are not throttled.' })}
      <p class="quiet">Each node enforces the limits for itself. A client that exceeds one is throttled, and loses nothing. The most specific quota applies.</p>`;
  }

  /** Asks for whom a new quota is. */
  async choose() {
    let entity;
    const field = (name, title, help) => html`<label class="field"><span>${title}</span><input name=${name} autocomplete="off" spellcheck="false">${help ? html`<small>${help}</small>` : nothing}</label>`;
    const go = await confirm({
      title: 'Whom do you want to limit?',
      text: html`<div class="form">${field('user', 'User')} ${field('client-id', 'Client id', 'With both, the limit is for this client of this user.')} ${field('ip', 'or an address', 'Only the number of its new connections can be limited.')}
        <p class="quiet">* stands for each that has no quota of its own.</p></div>`,
      button: 'Next',
      act: async (form) => {
        entity = {};
        for (const [kind, name] of form) if (name.trim()) entity[kind] = name.trim() === '*' ? null : name.trim();
        if (!Object.keys(entity).length) throw new Error('Name a user, a client id or an address.');
        if ('ip' in entity && Object.keys(entity).length > 1) throw new Error('An address can’t be combined with a user or a client id.');
      },
    });
    if (go) this.edit(this.quotas.find((q) => whom(q.entity) === whom(entity)) ?? { entity, limits: {} });
  }

  async edit({ entity, limits: old }) {
    const possible = limits.filter(([key]) => (key === ofAddress) === 'ip' in entity);
    const done = await confirm({
      title: `Quota for ${whom(entity)}`,
      text: html`<div class="form">${possible.map(([key, title, unit, size]) => html`<label class="field"><span>${title}, ${unit}</span>
        <input name=${key} type="number" min="0" step=${key === ofAddress ? 1 : 'any'}
          value=${old[key] === undefined ? '' : inUnit(old[key], size)}></label>`)}
        <p class="quiet">An empty field means no limit.</p></div>`,
      button: 'Save',
      act: async (form) => {
        const changed = {};
        for (const [key, , , size] of possible) {
          const value = form.get(key) === '' ? null : stored(Number(form.get(key)), size);
          if (value !== (old[key] ?? null)) changed[key] = value;
        }
        if (!Object.keys(changed).length) return 'Nothing was changed.';
        await api('access/quotas', { body: { entity, limits: changed } });
        return `Saved the quota for ${whom(entity)}.`;
      },
    });
    if (done) this.reload();
  }

  async remove({ entity, limits: old }) {
    const done = await confirm({
      title: `Delete the quota for ${whom(entity)}?`,
      text: html`<p>A less specific quota applies then, if there is one. Without one, there is no limit.</p>`,
      button: 'Delete',
      danger: true,
      act: async () => {
        await api('access/quotas', { body: { entity, limits: Object.fromEntries(Object.keys(old).map((key) => [key, null])) } });
        return `Deleted the quota for ${whom(entity)}.`;
      },
    });
    if (done) this.reload();
  }
}

/** The limit for a number in a unit. Limits in bytes are whole numbers. */
const stored = (n, size) => (size > 1 ? Math.round(n * size) : n);

/** The shortest number in a unit that stands for a limit, so that 0.1 does not return as 0.10000038. */
function inUnit(limit, size) {
  const rounded = Array.from({ length: 8 }, (_, digits) => Number((limit / size).toFixed(digits)));
  return rounded.find((n) => stored(n, size) === limit) ?? limit / size;
}

/** Whom a quota is for, such as "user ann, client id billing". */
function whom(entity) {
  const names = [['user', 'user', 'every other user'], ['client-id', 'client id', 'every other client id'], ['ip', 'address', 'every other address']];
  return names.filter(([kind]) => kind in entity).map(([kind, one, others]) => (entity[kind] === null ? others : `${one} ${entity[kind]}`)).join(', ');
}
