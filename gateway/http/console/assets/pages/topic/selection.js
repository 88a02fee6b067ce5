// What a search selects: the choices, and the words for them.
import { time, zone } from '../../ui.js';

/** The kinds of conditions, with examples. */
export const kinds = {
  text: ['Text', 'in the key or the value'],
  key: ['Key', 'the whole key'],
  field: ['JSON field', 'customer.city = Oslo, or price > 10'],
  header: ['Header', 'trace-id = 1f, or only the name'],
};

/** How many partitions the node searches at once. */
const maxPartitions = 500;

/** Splits a parameter such as key:ann or offset:7 at its first colon. */
export function split(text) {
  const at = text.indexOf(':');
  return at < 0 ? [text, ''] : [text.slice(0, at), text.slice(at + 1)];
}

/** The values of the parameter partition to choose from: all, ranges if that is too many, and each one. The chosen one is among them. */
export function partitionChoices(count = 0, chosen) {
  const each = Array.from({ length: count }, (_, i) => i);
  const ranges = each.filter((i) => count > maxPartitions && i % maxPartitions === 0 && i < count - 1)
    .map((i) => `${i}-${Math.min(i + maxPartitions, count) - 1}`);
  const last = count > maxPartitions && count % maxPartitions === 1 ? [String(count - 1)] : []; // a range of one
  return [...new Set([chosen === 'all' ? chosen : '', ...ranges, ...last, ...each.map(String), chosen])];
}

/** A value of the parameter partition in words. */
export const partitionsInWords = (chosen) => (!chosen || chosen === 'all' ? 'All partitions'
  : chosen.includes('-') ? `Partitions ${chosen}` : `Partition ${chosen}`);

/** Returns [title, text] for each thing that the parameters of a search say about its records. */
export function inWords(asked) {
  const [from, start] = split(asked.get('from') ?? 'newest');
  const moment = (ms) => `${time(Number(ms)).slice(0, 19)} (${zone(Number(ms))})`;
  const conditions = asked.getAll('find').map(split).map(([kind, text]) => [kinds[kind]?.[0] ?? kind, text]);
  return [
    ...conditions.length ? conditions : [['Conditions', 'None']],
    ['In', partitionsInWords(asked.get('partition'))],
    ['From', from === 'time' ? moment(start) : from === 'offset' ? `Offset ${start}` : `The ${from} record`],
    ...asked.has('until') ? [['Until', moment(asked.get('until'))]] : [],
  ];
}
