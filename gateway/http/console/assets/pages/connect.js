import { api } from '../api.js';
import { connect } from '../connect.js';
import { Page } from '../page.js';

export default class Connect extends Page {
  title = 'Client setup';

  async load(signal) {
    this.listeners = await api('connect', { signal });
  }

  view() {
    return connect(this, this.listeners, 'Addresses and examples');
  }
}
