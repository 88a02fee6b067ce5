// Goes over all pages of the console.
import { readFileSync } from 'node:fs';

const source = readFileSync(new URL('../../../../gateway/http/console/assets/routes.js', import.meta.url), 'utf8');
const names = { topics: 'accounts', groups: 'audit', transactions: 'mover', schemas: 'accounts-value', links: 'dr' };

/** A path for each route, so that a new page is tested without being listed here. */
export const paths = [...source.matchAll(/^ {2}\['(\/.*?)', /gm)].map(([, route]) => route.replace(/:\w+/, names[route.split('/')[1]]));
if (paths.length < 20) throw new Error(`got the routes ${paths}, want all of routes.js`);

/** Opens a page as a link does, without loading the console again. */
export const go = (page, path) => page.evaluate((to) => {
  history.pushState(null, '', '/console' + to);
  dispatchEvent(new PopStateEvent('popstate'));
}, path);
