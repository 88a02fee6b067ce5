import { html } from './vendor/lit-html.js';

const site = 'https://github.com/troupe/troupe/blob/main/';

/** A text of the node, in which each path of a page of the manual has become a link. */
export const withManual = (text) => text.split(/(?<=\b[Ss]ee )(docs\/[a-z/-]+\.md(?:#[a-z-]+)?)/).map((piece, i) =>
  (i % 2 ? html`<a href=${site + piece} target="_blank" rel="noreferrer">“${title(piece)}” in the manual</a>` : piece));

/** That of the section, or else of the page. */
function title(path) {
  const words = path.replace(/\.md$/, '').split(/[/#]/).at(-1).replaceAll('-', ' ');
  return words[0].toUpperCase() + words.slice(1);
}
