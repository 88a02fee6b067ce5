// Which page a path leads to. All pages are loaded with the first, so that each opens, and says what is wrong, while the node is down.
import Access from './pages/access.js';
import Cluster from './pages/cluster.js';
import Configs from './pages/configs.js';
import Connect from './pages/connect.js';
import GroupReset from './pages/group-reset.js';
import Group from './pages/group.js';
import Groups from './pages/groups.js';
import Link from './pages/link.js';
import Links from './pages/links.js';
import Missing from './pages/missing.js';
import Quotas from './pages/quotas.js';
import Reassignments from './pages/reassignments.js';
import Register from './pages/register.js';
import Rule from './pages/rule.js';
import Rules from './pages/rules.js';
import Schemas from './pages/schemas.js';
import Subject from './pages/subject.js';
import Tokens from './pages/tokens.js';
import Top from './pages/top.js';
import TopicGroups from './pages/topic/groups.js';
import TopicMessages from './pages/topic/messages.js';
import TopicPartitions from './pages/topic/partitions.js';
import TopicSettings from './pages/topic/settings.js';
import Topics from './pages/topics.js';
import Transaction from './pages/transaction.js';
import Transactions from './pages/transactions.js';

// Each route is a path below /console with :names, and its Page. The first match counts.
const routes = [
  ['/', Cluster],
  ['/topics', Topics],
  ['/topics/:topic', TopicMessages],
  ['/topics/:topic/partitions', TopicPartitions],
  ['/topics/:topic/settings', TopicSettings],
  ['/topics/:topic/groups', TopicGroups],
  ['/groups', Groups],
  ['/groups/:name', Group],
  ['/groups/:name/reset', GroupReset],
  ['/top', Top],
  ['/transactions', Transactions],
  ['/transactions/:id', Transaction],
  ['/schemas', Schemas],
  ['/schemas/:name', Subject],
  ['/schemas/:name/register', Register],
  ['/links', Links],
  ['/links/:name', Link],
  ['/access', Access],
  ['/access/rules', Rules],
  ['/access/rules/new', Rule],
  ['/access/quotas', Quotas],
  ['/access/tokens', Tokens],
  ['/reassignments', Reassignments],
  ['/configs', Configs],
  ['/connect', Connect],
];

/** Returns the page for a path below /console. */
export function pageAt(path, app) {
  for (const [pattern, Kind] of routes) {
    const params = match(pattern, path);
    if (params) return new Kind(app, params);
  }
  return new Missing(app, {});
}

/** Returns the named parts of a path if it fits the pattern, else undefined. */
function match(pattern, path) {
  const names = pattern.split('/');
  const parts = path.replace(/(.)\/$/, '$1').split('/');
  if (names.length !== parts.length) return undefined;
  const params = {};
  for (let i = 0; i < names.length; i++) {
    if (names[i].startsWith(':')) params[names[i].slice(1)] = decodeURIComponent(parts[i]);
    else if (names[i] !== parts[i]) return undefined;
  }
  return params;
}
