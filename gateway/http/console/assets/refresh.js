// Loads data again and again, and knows its age. Nothing else in the console decides when to load, or what counts as old.
import { Failure } from './api.js';

// All times are in milliseconds.
/** A large cluster is asked less often, since each open page costs its nodes work: a load is repeated after ten times its duration. */
const slowdown = 10;
/** The limit of that. */
const longestInterval = 15_000;
/** How soon a node is asked again that did not respond, or is unavailable. */
const retryPause = 2000;
/** How late a refresh may be before the data is old. */
const grace = 10_000;

const isTemporary = (failure) => [0, 502, 503, 504].includes(failure?.status);

export class Refresh {
  /** When the last successful load began. The data is no older than that. */
  since;
  /** Why the last load has failed, if it has. */
  failure;

  #load;
  #signal;
  #changed;
  #timer;
  #oldAt;
  /** Loads may overlap. These are the numbers of the latest that has begun, and of the latest that has ended. */
  #begun = 0;
  #ended = 0;

  /**
   * Nothing is loaded before the first call of now.
   * @param {(signal: AbortSignal) => Promise<void>} load
   * @param {number} every how often to repeat it while the tab is visible. With 0, only a temporary failure repeats it
   * @param {AbortSignal} signal ends the repetitions
   * @param {() => void} changed is called after each load
   */
  constructor(load, every, signal, changed) {
    this.every = every;
    this.#load = load;
    this.#signal = signal;
    this.#changed = changed;
    this.#oldAt = Date.now() + grace;
  }

  /** Whether the data can't be trusted, for whatever cause: the last load has failed, or the next one is overdue. */
  get stale() {
    return Boolean(this.failure) || Date.now() > this.#oldAt;
  }

  /** Loads now. It never fails. */
  async now() {
    clearTimeout(this.#timer);
    const mine = ++this.#begun;
    const begun = Date.now();
    const failure = await this.#load(this.#signal).then(() => undefined, (e) => e);
    if (this.#signal.aborted || mine < this.#ended) return;
    this.#ended = mine;
    const took = Date.now() - begun;
    const interval = Math.max(this.every, Math.min(slowdown * took, longestInterval));
    this.failure = failure && forPeople(failure);
    if (!failure) {
      this.since = begun;
      this.#oldAt = this.every ? begun + interval + Math.min(took, grace) + grace : Infinity; // the next load may take as long
    }
    clearTimeout(this.#timer);
    if (isTemporary(failure)) this.#repeatAfter(retryPause);
    else if (this.every) this.#repeatAfter(Math.max(this.every, interval - took));
    this.#changed();
  }

  /** A page that nobody sees loads nothing. */
  #repeatAfter(pause) {
    const last = this.#begun;
    const repeat = () => {
      if (this.#signal.aborted || last !== this.#begun) return;
      if (document.hidden) document.addEventListener('visibilitychange', repeat, { once: true });
      else this.now();
    };
    this.#timer = setTimeout(repeat, pause);
  }
}

/** Anything but a Failure is a mistake of the page, whose text helps only a programmer. */
function forPeople(error) {
  if (error instanceof Failure) return error;
  console.error(error);
  return new Error('The page can’t use the node’s response. If the node was upgraded, reload the page.');
}
