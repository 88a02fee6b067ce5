// Requests to the node that served the page.

/** A request that failed, with the node's reason. */
export class Failure extends Error {
  constructor(status, message, code) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

/**
 * Sends a request below /console/api/ and returns the decoded answer.
 * @param {string} path with its parts encoded (see part)
 * @param {{method?: string, body?: any, signal?: AbortSignal}} [options] a body is sent as JSON, by POST unless method says otherwise
 */
export function api(path, options) {
  return request('/console/api/' + path, options);
}

/** The same for any other path of the node, such as those of the schema registry. */
export async function request(path, { method, body, signal } = {}) {
  let answer;
  try {
    answer = await fetch(path, {
      method: method ?? (body === undefined ? 'GET' : 'POST'),
      headers: body === undefined ? {} : { 'Content-Type': 'application/json' },
      body: body === undefined ? undefined : JSON.stringify(body),
      signal,
    });
  } catch (e) {
    if (e.name === 'AbortError') throw e;
    throw new Failure(0, 'The node does not respond. It may be restarting, or the connection is broken.');
  }
  if (answer.status === 204) return null;
  const text = await answer.text();
  let value;
  try {
    value = JSON.parse(text);
  } catch {
    throw new Failure(answer.status, `The node responded with ${answer.status} ${answer.statusText} without JSON.`);
  }
  if (!answer.ok) throw new Failure(answer.status, value.error ?? value.message ?? answer.statusText, value.code ?? value.error_code);
  return value;
}

/** Sends a request below /console/api/ whose answer takes long, and returns that answer once it has begun. */
async function begin(path, signal) {
  const answer = await fetch('/console/api/' + path, { signal });
  if (answer.ok) return answer;
  const { error, code } = await answer.json();
  throw new Failure(answer.status, error, code);
}

/** The error for one that has ended such a request. */
const interruption = (e) => (e.name === 'AbortError' || e instanceof Failure ? e
  : new Failure(0, 'The node no longer responds. It may be restarting, or the connection is broken.'));

/** Sends a request below /console/api/, and returns all of its answer. Browsers keep a large one on disk. */
export async function blob(path) {
  try {
    return await (await begin(path)).blob();
  } catch (e) {
    throw interruption(e);
  }
}

/** Sends a request below /console/api/ whose answer is lines of JSON, and yields each as it arrives. */
export async function* lines(path, { signal } = {}) {
  try {
    const answer = await begin(path, signal);
    const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let rest = ''; ; ) {
      const { value, done } = await reader.read();
      if (done) return;
      const all = (rest + value).split('\n');
      rest = all.pop();
      for (const line of all) yield JSON.parse(line);
    }
  } catch (e) {
    throw interruption(e);
  }
}

/** Encodes a name as a part of a path. */
export const part = encodeURIComponent;
