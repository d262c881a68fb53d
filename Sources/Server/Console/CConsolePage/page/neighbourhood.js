// Loads the memories around one memory, with the spans of time in which their links were valid, and gives each a place.
import { get, memory as readMemory, optional } from './api.js';

/** Each memory costs two requests, and more than these cannot be read in one picture. */
export const memoriesMax = 30;
const depthMax = 2;
/** The most that the route gives. */
const spansMax = 1000;

/** Walks links in both directions. What points at the first memory goes to its left, the rest to its right. */
async function walk(id, signal) {
  const first = { memory: await readMemory(id, signal), column: 0 };
  const [nodes, asked] = [[first], new Set([first.memory.id])];
  let isCut = false;
  for (let depth = 1, level = [first]; depth <= depthMax; depth++) {
    const wanted = [];
    for (const { memory, column } of level) {
      for (const link of memory.links) {
        const isOutgoing = link.source_id === memory.id;
        const otherID = isOutgoing ? link.target_id : link.source_id;
        if (asked.has(otherID)) continue;
        if (asked.size === memoriesMax) {
          isCut = true;
          break;
        }
        asked.add(otherID);
        wanted.push({ otherID, column: depth * (Math.sign(column) || (isOutgoing ? 1 : -1)) });
      }
    }
    const found = await Promise.all(wanted.map(async ({ otherID, column }) =>
      ({ memory: await optional(readMemory(otherID, signal)), column })));
    level = found.filter((node) => node.memory);
    nodes.push(...level);
  }
  return { nodes, isCut };
}

/** A link that was ended and made again has several spans. One that the time line lacks counts from its making. */
async function spansFrom(source, nodesByID, signal) {
  const { id, links } = source.memory;
  const outgoing = links.filter((link) => link.source_id === id && nodesByID.has(link.target_id));
  if (!outgoing.length) return [];
  const { events } = await get('/api/v1/kg/timeline', { source_id: id, limit: spansMax }, signal);
  return outgoing.flatMap((link) => {
    const own = events.filter((event) => event.target_id === link.target_id && event.relation === link.relation);
    return (own.length ? own : [{ valid_from: link.created_at }]).map((event) => ({
      source, target: nodesByID.get(link.target_id), relation: link.relation, from: Date.parse(event.valid_from),
      until: event.valid_until ? Date.parse(event.valid_until) : Infinity,
    }));
  });
}

/**
 * Resolves to `{nodes, spans, isCut}`. A node has `memory` and `column` (-2 to 2), and the first is that of `id`.
 * A span has the nodes `source` and `target`, `relation`, and `from` and `until` in milliseconds; the earliest is first.
 */
export async function neighbourhood(id, signal) {
  const { nodes, isCut } = await walk(id, signal);
  const nodesByID = new Map(nodes.map((node) => [node.memory.id, node]));
  const spans = (await Promise.all(nodes.map((node) => spansFrom(node, nodesByID, signal)))).flat();
  return { nodes, isCut, spans: spans.filter((span) => !Number.isNaN(span.from)).sort((a, b) => a.from - b.from) };
}
