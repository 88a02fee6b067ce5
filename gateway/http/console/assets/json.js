// Draws JSON as it was written: numbers keep all their digits, and members their order.

/** Colours cost more than they help beyond this length. */
const coloured = 100_000;

/** Whether a text is a JSON object or array. */
export function isJSON(text) {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Returns what an escape stands for. One for an invisible character stays. */
function characterOf(escape) {
  const character = JSON.parse(`"${escape}"`);
  return /[\p{C}\p{Zl}\p{Zp}]/u.test(character) ? escape : character;
}

const escapes = /\\u[dD][89abAB][\da-fA-F]{2}\\u[dD][c-fC-F][\da-fA-F]{2}|\\u[\da-fA-F]{4}|\\["\\/]/g;

/**
 * Returns a key or value as the search reads it: JSON has characters in the place of its escapes.
 * @param {{text: string, cut?: boolean}} data as the API sends it
 */
export function unescaped({ text, cut }) {
  const decodes = text.includes('\\') && (cut ? /^\s*[[{"]/.test(text) : isJSON(`[${text}]`));
  return decodes ? text.replace(escapes, characterOf) : text;
}

/** Returns a string of JSON with only the escapes that it needs. */
function readable(token) {
  return token.replace(escapes, (escape) => (/^["\\]$/.test(characterOf(escape)) ? escape : characterOf(escape)));
}

/** Returns a pre element with valid JSON, indented. */
export function drawJSON(text) {
  const pre = document.createElement('pre');
  pre.className = 'json';
  let plain = '';
  const write = (kind, token) => {
    if (!kind || text.length > coloured) {
      plain += token;
      return;
    }
    const span = document.createElement('span');
    span.className = kind;
    span.textContent = token;
    pre.append(plain, span);
    plain = '';
  };
  for (const [kind, token] of tokens(text)) write(kind, token);
  pre.append(plain);
  return pre;
}

/** The strings, other values and punctuation of JSON. A string that is cut short is the last of them. */
const split = (text) => text.match(/"(?:[^"\\]|\\.)*"?|[{}[\],:]|[^\s{}[\],:"]+/g) ?? [];

/** The types by which Avro's JSON names the branch of a union. */
const branches = new Set(['string', 'int', 'long', 'float', 'double', 'boolean', 'bytes']);

/** Longer paths are left out: with deep nesting, their total length would be the square of the value's. */
const maxPath = 300;

/**
 * Returns the strings, numbers, booleans and nulls of a JSON value by their paths, such as customer.city and items[0].sku.
 * @param {{text?: string, cut?: boolean, type?: string} | null} value as the API sends it. Of one that is cut, the complete fields are returned
 * @returns {Map<string, string>}
 */
export function fields(value) {
  const found = new Map();
  const text = value?.text ?? '';
  if (!(value?.cut ? /^\s*[[{]/.test(text) : isJSON(text))) return found;
  const all = split(text).slice(0, -1); // the last token is a bracket, or may be incomplete
  const open = []; // for each object and array around a token: its path, and the current member's or the current index
  try {
    for (const [i, token] of all.entries()) {
      const around = open.at(-1);
      const path = !around ? '' : around.index === undefined ? around.member : `${around.path}[${around.index}]`;
      if (token === '{' || token === '[') open.push({ path, index: token === '[' ? 0 : undefined });
      else if (token === '}' || token === ']') open.pop();
      else if (token === ',' && around.index !== undefined) around.index++;
      else if (token === ',' || token === ':') continue;
      else if (around.index === undefined && all[i - 1] !== ':') {
        const name = JSON.parse(token);
        const union = value.type === 'AVRO' && around.path && branches.has(name) && all[i - 1] === '{' && all[i + 3] === '}';
        around.member = union ? around.path : /^[^\s.[\]"]+$/.test(name) ? `${around.path}${around.path && '.'}${name}` : `${around.path}[${token}]`;
      } else if (path.length <= maxPath) found.set(path, token[0] === '"' ? JSON.parse(token) : token);
    }
  } catch {
    found.clear(); // it only begins like JSON
  }
  return found;
}

/** Yields the parts of the indented text, with what they are: a name, a string, another value, or undefined. */
function* tokens(text) {
  const all = split(text);
  let depth = 0;
  const line = () => '\n' + '  '.repeat(depth);
  for (let i = 0; i < all.length; i++) {
    const token = all[i];
    const next = all[i + 1];
    if (token === '{' || token === '[') {
      if (next === '}' || next === ']') {
        yield [undefined, token + next];
        i++;
        continue;
      }
      depth++;
      yield [undefined, token + line()];
    } else if (token === '}' || token === ']') {
      depth--;
      yield [undefined, line() + token];
    } else if (token === ',') yield [undefined, ',' + line()];
    else if (token === ':') yield [undefined, ': '];
    else if (token[0] === '"') yield [next === ':' ? 'name' : 'string', readable(token)];
    else yield ['value', token];
  }
}
