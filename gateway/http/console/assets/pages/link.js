import { html, nothing } from '../vendor/lit-html.js';
import { api, part } from '../api.js';
import { flow, forkColumns, notices, topicColumns } from '../link-view.js';
import { Page } from '../page.js';
import { table } from '../ui.js';

/** A cluster link with all its topics, first those that need attention most. */
export default class Link extends Page {
  title = this.params.name;
  every = 3000;

  async load(signal) {
    this.link = await api('links/' + part(this.params.name), { signal });
  }

  crumbs() {
    return [['Cluster links', '/links']];
  }

  view() {
    const { link } = this;
    return html`
      ${flow(link)}
      ${notices(link)}
      ${table(this, link.topics, topicColumns(link), { search: 'Search topics', empty: 'The source has no topic for this link yet.' })}
      ${link.forks.length ? table(this, link.forks, forkColumns) : nothing}`;
  }
}
