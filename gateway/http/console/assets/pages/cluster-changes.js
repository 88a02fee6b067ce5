// The changes of the cluster. Each is explained, and made after a confirmation.
import { html, nothing } from '../vendor/lit-html.js';
import { api } from '../api.js';
import { confirm } from '../dialog.js';
import { bytes, plural } from '../ui.js';

const choice = (value, title, text, checked) => html`<label class="option">
  <input type="radio" name="change" value=${value} required ?checked=${checked}>
  <span><b>${title}</b><br>${text}</span></label>`;

/** Drains a node, removes it, or takes that back. */
export async function changeNode(page, n) {
  const leaves = n.draining || n.leaving;
  const reports = {
    drain: `Node ${n.id} is being drained.`,
    undrain: `Node ${n.id} stays, and may lead partitions again.`,
    decommission: `Node ${n.id} is leaving the cluster.`,
  };
  const done = await confirm({
    title: `Change node ${n.id}`,
    text: html`<div class="stack">
      ${leaves
        ? choice('undrain', n.leaving ? 'Keep it' : 'Let it lead again',
            n.leaving ? 'What is not yet moved away stays, and it may lead partitions again.' : 'It takes part in leading partitions again.', true)
        : choice('drain', 'Drain',
            `The other nodes take over the ${plural(n.leads, 'partition')} that it leads. It keeps its replicas, and can be stopped without an effect on clients. Partitions with fewer than three replicas, or whose min.insync.replicas needs all, are the exception.`, true)}
      ${n.leaving
        ? nothing
        : choice('decommission', 'Decommission',
            `Its ${plural(n.replicas, 'replica')}${n.bytes < 0 ? '' : ` (${bytes(n.bytes)})`} ${n.replicas === 1 ? 'is' : 'are'} copied to other nodes. Then it is no longer a member, and its data directory can't be used again.`)}
    </div>`,
    button: 'Change node',
    act: async (form) => {
      const change = form.get('change');
      await api(`nodes/${n.id}/${change}`, { method: 'POST' });
      return reports[change];
    },
  });
  if (done) page.reload();
}

export async function balance(page) {
  const done = await confirm({
    title: 'Balance the cluster?',
    text: html`<p>Replicas and leaders are spread evenly over the nodes. Partitions stay available. Copying replicas needs network and disk for a while.</p>
      <p>The cluster also does this by itself, a few partitions at a time.</p>`,
    button: 'Balance now',
    act: async () => {
      const { moves, leaders } = await api('balance', { method: 'POST' });
      if (!moves && !leaders) return 'The cluster is balanced: nothing had to be moved.';
      return `${plural(moves, 'replica')} being moved, and ${plural(leaders, 'partition')} changing the leader.`;
    },
  });
  if (done) page.reload();
}

export async function electLeaders(page) {
  const done = await confirm({
    title: 'Elect the preferred leaders?',
    text: html`<p>Each partition goes back to the first node in its list of replicas. This evens out the load after nodes were restarted.
      Clients of these partitions wait for some milliseconds.</p>`,
    button: 'Elect leaders',
    act: async () => {
      const { changed, failed, why } = await api('leaders', { method: 'POST' });
      const report = changed ? `${plural(changed, 'partition')} changed the leader.` : 'All partitions that can be led by their preferred node are.';
      return failed ? `${report} ${plural(failed, 'partition')} could not: ${why}` : report;
    },
  });
  if (done) page.reload();
}
