// @ts-check
// The section of leases: who holds which one. Leases are not in the change stream, so the list is polled.
import { get } from './api.js';
import { empty, h, heading, problem, repeat, table, tableRow, update } from './dom.js';
import { duration } from './format.js';

/**
 * @typedef {{name: string, holder: string | null, token: number | null, ttl_secs: number | null,
 *   waiting: string[]}} Lease
 */

const pollMilliseconds = 2000;

/** @param {Lease} lease */
const row = (lease) => tableRow([
  h('b', { dir: 'auto' }, lease.name), lease.holder, h('code', {}, lease.token),
  lease.ttl_secs && duration(lease.ttl_secs * 1000), lease.waiting.length,
]);

/**
 * @param {unknown} _ The section has no parameters.
 * @param {AbortSignal} signal
 */
export function leasesView(_, signal) {
  const [list, notes] = [table('Leases', ['Name', 'Holder', 'Token', 'TTL', 'Waiting'], []), h('div')];
  list.hidden = true;
  repeat(pollMilliseconds, signal, () => get('/api/v2/leases', {}, signal).then(
    (/** @type {{leases: Lease[]}} */ { leases }) => {
      list.hidden = !leases.length;
      update(list.querySelector('tbody'), leases.map(row));
      update(notes, !leases.length
        && empty('No lease is held', 'An agent takes one with ', h('code', {}, 'mneme lease run')));
    },
    (error) => update(notes, problem(error))));
  return h('div.page.slim', {}, heading('Leases', 'Work that agents have claimed, refreshed every two seconds.'),
    h('div.card', {}, notes, list));
}
