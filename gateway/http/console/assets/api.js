// Requests to the node that served the page. All of them have the deadline of watch.

/** A request that failed, with the node's reason. The status is 0 if there was no response. */
export class Failure extends Error {
  constructor(status, message, code) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

const root = '/console/api/';

/**
 * Sends a request below /console/api/ and returns the decoded answer.
 * @param {string} path with its parts encoded (see part)
 * @param {{method?: string, body?: any, signal?: AbortSignal}} [options] a body is sent as JSON, by POST unless method says otherwise
 */
export function api(path, options) {
  return request(root + path, options);
}

/** The same for any other path of the node, such as those of the schema registry. */
export async function request(path, { body, method = body === undefined ? 'GET' : 'POST', signal } = {}) {
  try {
    const answer = await send(path, { method, body, signal, checks: method === 'GET' ? checksOfRead : Infinity });
    return answer.status === 204 ? null : await decode(answer);
  } catch (e) {
    throw explained(e);
  }
}

/** Sends a request below /console/api/, and returns all of its answer. Browsers keep a large one on disk. */
export async function blob(path) {
  try {
    return await (await send(root + path)).blob();
  } catch (e) {
    throw explained(e);
  }
}

/** Sends a request below /console/api/ whose answer is lines of JSON, and yields each as it arrives. */
export async function* lines(path, { signal } = {}) {
  let reader;
  try {
    reader = (await send(root + path, { signal })).body.pipeThrough(new TextDecoderStream()).getReader();
    for (let rest = ''; ; ) {
      const { value, done } = await reader.read();
      if (done) return;
      const all = (rest + value).split('\n');
      rest = all.pop();
      for (const line of all) yield JSON.parse(line);
    }
  } catch (e) {
    throw explained(e);
  } finally {
    reader?.cancel().catch(() => {}); // it fails if the answer has
  }
}

/** Encodes a name as a part of a path. */
export const part = encodeURIComponent;

/** Returns a successful answer once it has begun. The request is watched until its body has ended. */
async function send(path, { method = 'GET', body, signal, checks = Infinity } = {}) {
  const deadline = watch(method, checks);
  const answer = await fetch(path, {
    method,
    headers: body === undefined ? {} : { 'Content-Type': 'application/json' },
    body: JSON.stringify(body),
    signal: signal ? AbortSignal.any([signal, deadline.signal]) : deadline.signal,
  }).catch((e) => {
    deadline.end();
    throw e;
  });
  hear();
  if (answer.status === 204) {
    deadline.end();
    return answer;
  }
  const { readable, writable } = new TransformStream({
    transform(chunk, next) {
      hear();
      next.enqueue(chunk);
    },
  });
  answer.body.pipeTo(writable).then(deadline.end, deadline.end); // the reader gets the error
  const watched = new Response(readable, answer);
  if (watched.ok) return watched;
  const { error, message, code, error_code: number } = await decode(watched);
  throw new Failure(answer.status, error ?? message ?? `The request has failed with status ${answer.status}.`, code ?? number);
}

async function decode(answer) {
  const text = await answer.text();
  try {
    return JSON.parse(text);
  } catch {
    throw new Failure(answer.status, `The response has the status ${answer.status}, and is not the node's. A proxy may have sent it.`);
  }
}

/** Keeps the browser's own words for a broken connection from the screen. */
const explained = (e) => (e.name === 'AbortError' || e instanceof Failure ? e
  : new Failure(0, 'The node does not respond. It may be restarting, or the connection is broken.'));

/** How often a waiting request is checked, in milliseconds. */
const checkInterval = 10_000;
/** After how many checks without a sign of life the node counts as dead. */
const silentChecks = 3;
/** After how many checks a read is given up although the node lives, so that a lost one does not stop a page for good. */
const checksOfRead = 12;

/** Counts what has arrived from the node, for any request. */
let heard = 0;
const hear = () => heard++;

/**
 * The deadline of a request. A search, a download or a change may rightly take minutes without sending a byte, so its duration does not
 * tell a slow node from a dead one. Instead, a silent node is sent a trivial request, and is dead if it does not respond to that either.
 * Checks are counted and not timed, as the timers of a hidden tab or a sleeping machine are late.
 */
function watch(method, checks) {
  const cut = new AbortController();
  const probes = new AbortController();
  const giveUp = (why) => cut.abort(new Failure(0, method === 'GET' ? why : `${why} A change may have been made nevertheless.`));
  let before = heard;
  let silent = 0;
  const timer = setInterval(() => {
    silent = heard === before ? silent + 1 : 0;
    before = heard;
    if (silent >= silentChecks) giveUp('The node does not respond. Its process may hang, or the network may be broken.');
    else if (--checks <= 0) giveUp('The node runs, but has not responded to this request for two minutes.');
    else if (silent === 1) fetch(root + 'session', { signal: probes.signal, cache: 'no-store' }).then(hear, () => {});
  }, checkInterval);
  return {
    signal: cut.signal,
    end() {
      clearInterval(timer);
      probes.abort();
    },
  };
}
