import { html, nothing, render } from './vendor/lit-html.js';
import { api } from './api.js';
import { frame } from './page.js';
import { shortcuts } from './keys.js';
import { Refresh } from './refresh.js';
import { pageAt } from './routes.js';

// The pages in the navigation: text, path, and the key that leads there after g.
const places = [
  ['Cluster', '/', 'c'],
  ['Topics', '/topics', 't'],
  ['Groups', '/groups', 'g'],
  ['Top', '/top', 'o'],
  ['Transactions', '/transactions', 'x'],
  ['Schemas', '/schemas', 's'],
  ['Links', '/links', 'l'],
  ['Access', '/access', 'a'],
  ['Reassignments', '/reassignments', 'r'],
  ['Broker configs', '/configs', 'b'],
  ['Client setup', '/connect', 'n'],
];

const root = '/console';
// The page for logging in and out is none of the routes above, as it needs nothing for which one has to log in.
const login = root + '/login';

const loginAndBack = () => `${login}?to=${encodeURIComponent(location.pathname.slice(root.length) + location.search)}`;

/** Who uses the console, once that is known. */
let visitor;

/** The running page. */
let page;

/** Notices on every page that a session has ended, also where the visitor may go on without one. */
const session = new Refresh(async () => {
  const found = await api('session');
  if ((visitor?.expires && !found.expires) || (found.ended && found.loginNeeded)) app.logIn();
  visitor = found;
}, 5000, new AbortController().signal, () => app.update());

/** What decides whether the page is stale. One that repeats nothing itself is stale while the node does not respond. */
const refreshes = () => (page.refreshes.some((r) => r.every) ? page.refreshes : [...page.refreshes, session]);

/** Data gets old without an event, and its age is shown. */
function redrawIfStale() {
  if (refreshes().some((r) => r.stale)) app.update();
}

let leaving = false;

const app = {
  logIn() {
    if (!leaving) location.assign(loginAndBack()); // another call would begin the navigation anew
    leaving = true;
  },
  update() {
    const stale = refreshes().filter((r) => r.stale);
    document.title = `${stale.length && page.since ? '(out of date) ' : ''}${page.title ? `${page.title} – ` : ''}Troupe`;
    render(html`${navigation()}<main>${frame(page, stale)}</main>`, document.body);
  },
  go(path) {
    history.pushState(null, '', root + path);
    open();
  },
};

function navigation() {
  const here = location.pathname.slice(root.length) || '/';
  const current = (path) => (path === '/' ? here === '/' : here === path || here.startsWith(path + '/'));
  return html`<nav aria-label="Main">
    <a class="brand" href="${root}/"><img src="${root}/assets/icon.svg" alt="">Troupe</a>
    ${places.map(([text, path]) => html`<a href="${root + path}" aria-current=${current(path) ? 'page' : nothing}>${text}</a>`)}
    ${account()}
    <div class="last">Press <kbd>?</kbd> for keys</div>
  </nav>`;
}

/** The link to the page for logging in and out, if anybody can log in. */
function account() {
  const name = visitor?.principal.replace(/^User:/, '');
  if (!name || (name === 'ANONYMOUS' && !visitor.methods.length)) return nothing;
  if (new Date(visitor.groupsExpire) <= new Date()) {
    return html`<a class="account" href=${loginAndBack()}>${name}: renew your groups</a>`;
  }
  return html`<a class="account" href=${login}>${name === 'ANONYMOUS' ? 'Log in' : name}</a>`;
}

/** Opens the page that the URL names. */
function open() {
  page?.leave();
  page = pageAt(location.pathname.slice(root.length) || '/', app);
  page.enter();
  app.update();
  window.scrollTo(0, 0);
}

addEventListener('popstate', open);
document.addEventListener('click', (e) => {
  const link = e.target.closest?.('a[href]');
  const plain = e.button === 0 && !e.ctrlKey && !e.metaKey && !e.shiftKey && !e.altKey && !e.defaultPrevented;
  if (!link || !plain || link.target || link.hasAttribute('download') || link.origin !== location.origin) return;
  if (link.pathname === login || !link.pathname.startsWith(root + '/') || link.pathname.startsWith(root + '/api/')) return;
  e.preventDefault();
  app.go(link.pathname.slice(root.length) + link.search);
});
shortcuts(places, app.go);
open();
session.now();
setInterval(redrawIfStale, 1000);
document.addEventListener('visibilitychange', redrawIfStale);
addEventListener('pageshow', () => (leaving = false)); // after the browser's Back
