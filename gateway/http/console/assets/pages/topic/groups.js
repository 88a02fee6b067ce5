import { html, nothing } from '../../vendor/lit-html.js';
import { api, part } from '../../api.js';
import { badge, count, plural, table } from '../../ui.js';
import { silentNotice, words } from '../groups.js';
import { TopicPage } from './topic.js';

export default class Groups extends TopicPage {
  every = 3000;

  async load(signal) {
    this.list = await api(this.at + '/groups', { signal });
  }

  body() {
    const { groups, silent } = this.list;
    return html`
      ${silentNotice(silent)}
      <p class="quiet">Consumer groups that have committed offsets in this topic, or read it now. The lag is how many records they have yet
        to read. Partitions without a committed offset count from their start.</p>
      ${table(this, groups, columns, { sort: '-Lag', empty: silent ? 'The groups could not be listed.' : 'No consumer group reads this topic, or none that you have permission to see.' })}`;
  }
}

// A share group has no lag either if all its jobs have failed.
const isCaughtUp = (g) => g.state === 'Stable' && g.lag === 0 && !g.share;

const columns = [
  { title: 'Group', value: (g) => g.group, cell: (g) => html`<a href="/console/groups/${part(g.group)}">${g.group}</a>${g.share ? html` ${badge('share group')}` : nothing}` },
  { title: 'State', value: (g) => g.state, cell: (g) => badge(words(g.state).toLowerCase(), isCaughtUp(g) ? 'good' : 'quiet') },
  { title: 'Members that read it', value: (g) => g.members, cell: (g) => count(g.members), number: true },
  { title: 'Lag', value: (g) => g.lag, cell: (g) => count(g.lag), number: true },
  { title: 'By partition', cell: (g) => (g.uncommitted_partitions < 0 ? 'The committed offsets could not be read.' : byPartition(g)) },
];

const byPartition = (g) => html`<details><summary>${plural(g.partitions.length + g.uncommitted_partitions, 'partition')}</summary>
  ${g.partitions.map((p) => html`<div class="line">
    Partition ${p.partition}: ${count(p.lag)} behind, ${g.share ? 'finished up to' : 'at'} offset ${count(p.committed)} of ${count(p.end)}</div>`)}
  ${g.uncommitted_partitions ? html`<div class="line">${plural(g.uncommitted_partitions, 'partition')} without a ${g.share ? 'start' : 'committed'} offset</div>` : nothing}
</details>`;
