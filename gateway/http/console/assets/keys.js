import { html } from './vendor/lit-html.js';
import { inform } from './dialog.js';

/** Handles the keys that work on every page. */
export function shortcuts(places, go) {
  let leading = false;
  document.addEventListener('keydown', (e) => {
    if (e.ctrlKey || e.metaKey || e.altKey || e.target.closest('input, textarea, select') || document.querySelector('dialog[open]')) return;
    const place = leading && places.find(([, , key]) => key === e.key);
    leading = e.key === 'g';
    if (place) go(place[1]);
    else if (e.key === '/') document.querySelector('input[type=search]')?.focus();
    else if (e.key === '?') help(places);
    else return;
    e.preventDefault();
  });
}

function help(places) {
  inform('Keys', html`
    <dl class="pairs">
      <dt><kbd>/</kbd></dt><dd>Search this page</dd>
      ${places.map(([text, , key]) => html`<dt><kbd>g</kbd> <kbd>${key}</kbd></dt><dd>${text}</dd>`)}
      <dt><kbd>Esc</kbd></dt><dd>Close a dialog</dd>
    </dl>
  `);
}
