import { html, nothing } from '../vendor/lit-html.js';
import { api, part } from '../api.js';
import { flow, forkColumns, notices, topicColumns } from '../link-view.js';
import { Page } from '../page.js';
import { copy, count, panel, table } from '../ui.js';

/** The links that copy into this cluster, each with the topics that need attention most. */
export default class Links extends Page {
  title = 'Cluster links';
  every = 3000;

  async load(signal) {
    this.links = await api('links', { signal });
  }

  view() {
    return this.links.length ? this.links.map((link) => this.one(link)) : none();
  }

  one(link) {
    const path = `/console/links/${part(link.name)}`;
    const all = (shown, total, what) =>
      total > shown.length ? html`<div>${count(shown.length)} of <a href=${path}>${count(total)} ${what}</a></div>` : nothing;
    return panel(html`<a href=${path}>${link.name}</a>`, html`<div class="body stack link">
      ${flow(link)}
      ${notices(link)}
      ${table(this, link.topics, topicColumns(link), { empty: 'The source has no topic for this link yet.' })}
      ${all(link.topics, link.topic_count, 'topics')}
      ${link.forks.length ? table(this, link.forks, forkColumns) : nothing}
      ${all(link.forks, link.fork_count, 'forks')}
    </div>`);
  }
}

const create = 'troupe link create NAME --from SOURCE:9092 --bootstrap THIS-CLUSTER:9092';

const none = () => panel('No link copies into this cluster', html`<div class="body">
  <p>A link copies topics from another Troupe or Kafka cluster, with their offsets, so that clients can fail over to this one. To create one:</p>
  <p><code>${create}</code></p>
  <p>A link belongs to the cluster that it copies to. If this cluster is a source, look in the console of the other one.</p>
  <p>To try it on one machine, run <code>troupe local --linked --demo</code>.</p>
</div>`, html`<button @click=${() => copy(create, 'The command is on the clipboard.')}>Copy command</button>`);
