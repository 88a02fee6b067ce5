import { html, nothing } from './vendor/lit-html.js';
import { Refresh } from './refresh.js';
import { duration } from './ui.js';

/**
 * A view of the console. A page loads its data, and is drawn from its fields after that and after each event that calls update.
 * What a colleague should see under the same URL belongs into the query (see query and show).
 */
export class Page {
  /** Shown as the heading and in the title of the window. */
  title = '';
  /** How often load is repeated while the page is visible, in milliseconds. 0 means once, for a form or a search. */
  every = 10_000;
  /** All that the page loads. While one of them is stale, frame greys the page. */
  refreshes = [];

  #own;
  #ended = new AbortController();

  /**
   * @param {{update: () => void, go: (path: string) => void, logIn: () => void}} app
   * @param {Record<string, string>} params the parts of the path that are named in the route
   */
  constructor(app, params) {
    this.app = app;
    this.params = params;
  }

  /** Loads the data. An error is shown, and what was loaded before stays. @param {AbortSignal} signal ends with the page */
  async load(signal) {}

  /** The content, without the heading. @param {boolean} stale the data is old, so frame greys it */
  view(stale) {
    return nothing;
  }

  /** Buttons beside the heading. */
  actions() {
    return nothing;
  }

  /** Links to the pages above this one: [text, path] each. */
  crumbs() {
    return [];
  }

  /** Called when another page takes over. */
  close() {}

  /** Begins to load. */
  enter() {
    this.#own = this.keepFresh((signal) => this.load(signal), this.every);
    for (const refresh of this.refreshes) refresh.now();
  }

  /** Ends all requests and their repetitions. */
  leave() {
    this.#ended.abort();
    this.close();
  }

  /** Returns a Refresh that draws the page after each load, and ends with it. */
  refresher(load, every) {
    return new Refresh(load, every, this.#ended.signal, () => {
      if (this.refreshes.some((r) => r.failure?.status === 401)) this.app.logIn();
      else this.update();
    });
  }

  /** Adds data that is loaded beside load, so that neither waits for the other. Call it in the constructor. */
  keepFresh(load, every) {
    const refresh = this.refresher(load, every);
    this.refreshes.push(refresh);
    return refresh;
  }

  /** The time of the loaded data, once there is some. Durations are measured up to it, so that they stand still with the rest. */
  get since() {
    return this.#own.since;
  }

  /** Draws the page again. */
  update() {
    this.app.update();
  }

  /** Loads the data again now. */
  reload() {
    return this.#own.now();
  }

  /** A parameter of the URL, or what is given if there is none. */
  query(name, otherwise = '') {
    return new URLSearchParams(location.search).get(name) ?? otherwise;
  }

  /** Changes parameters of the URL without loading anything, and draws the page again. Empty values are left out. */
  show(parameters) {
    const all = new URLSearchParams(location.search);
    for (const [name, value] of Object.entries(parameters)) {
      if (value === '' || value === null || value === undefined) all.delete(name);
      else all.set(name, value);
    }
    const text = all.toString();
    history.replaceState(null, '', location.pathname + (text && '?' + text));
    this.update();
  }
}

/** Draws a page with its heading. @param {Refresh[]} stale those of its refreshes that are */
export function frame(page, stale) {
  const crumbs = page.crumbs();
  return html`
    <div class="head">
      ${crumbs.length ? html`<div class="crumbs">${crumbs.map(([text, path]) => html`<a href="/console${path}">${text}</a> / `)}</div>` : nothing}
      <h1>${page.title}</h1>
      <div class="actions">${page.actions()}</div>
    </div>
    ${stale.length ? staleNotice(page, stale) : nothing}
    ${page.since
      ? html`<div class="content ${stale.length ? 'stale' : ''}">${page.view(stale.length > 0)}</div>`
      : stale.some((r) => r.failure) ? nothing : html`<div class="empty" aria-busy="true">Loading…</div>`}
  `;
}

/** Says how old the data is, and why. The age is a timer, which screen readers don't announce each second. */
function staleNotice(page, stale) {
  const failure = stale.find((r) => r.failure)?.failure;
  const since = page.since && Math.min(...stale.map((r) => r.since ?? page.since));
  return html`<div class="notice outdated ${failure ? 'bad' : 'warn'}" role="alert">
    <div class="grow">
      ${since
        ? html`<b>Out of date: this data is <span role="timer">${duration(Math.max(Date.now() - since, 1000))}</span> old,
            from ${new Date(since).toLocaleTimeString('en-GB')}.</b>`
        : nothing}
      <div>${failure?.message ?? 'Waiting for the node to respond…'}</div>
      ${failure?.status === 0
        ? html`<div>This page keeps asking <code>${location.host}</code>. Any other node of the cluster has the same console.</div>`
        : nothing}
    </div>
    ${failure ? html`<button @click=${() => stale.forEach((r) => r.now())}>Try again</button>` : nothing}
  </div>`;
}
