// The first page, of the whole ring, and the page of its events.

function ring_headline(ring) {
  const normal = ring.nodes.filter(node => node.state === 'NORMAL').length;
  const all = ring.nodes.length;
  const versions = new Set(ring.nodes.map(node => node.version).filter(Boolean));
  const levels = ring.read_level === ring.write_level ? `level ${ring.read_level}`
    : `reads at ${ring.read_level}, writes at ${ring.write_level}`;
  const restorable_s = ring.newest('restorable_s');
  return headline(
    normal < all ? `${normal} of ${counted(all, 'node')} ${normal === 1 ? 'is' : 'are'} normal`
      : all === 1 ? 'The node is normal' : `All ${all} nodes are normal`,
    ...grouped(ring.nodes.filter(node => node.role), node => node.role).map(([role, nodes]) =>
      role === 'spare' ? counted(nodes.length, role) : `${nodes.length} ${role}`),
    counted(new Set(ring.nodes.map(node => node.dc)).size, 'datacenter'),
    counted(ring.racks.length, 'rack'), levels,
    restorable_s > 0 && `restorable up to ${date_and_clock(1000 * restorable_s)}`,
    versions.size > 0 && `version ${[...versions].sort().join(' and ')}`);
}

function ring_tiles(ring) {
  const missing = ring.nodes.length - ring.reporting.length;
  const gap = missing > 0 && `without ${counted(missing, 'node')}`;
  const requests = ring.total('requests'), errors = ring.total('errors');
  const slowest = ring.worst('p99_us');
  const fullest = largest(ring.reporting, node => memory_of(node.figures).share);
  const keys = ring.keys();
  const late = ring.nodes.filter(behind_text);
  const behind = { writes: sum(late, node => node.behind.writes),
    slots: sum(late, node => node.behind.slots) };
  return h('div.tiles.card',
    tile('Requests per second', rate(requests),
      `from ${counted(ring.total('clients'), 'client')}`, { gap }),
    tile('p99 latency', micros(slowest?.figures.p99_us),
      slowest ? 'at the slowest node' : 'no requests', { gap }),
    tile('Errors per second', rate(errors),
      `${percent(requests ? errors / requests : 0)} of requests`, { gap }),
    tile('Keys', whole(keys.count),
      ring.racks.length > 1 ? `in each of ${ring.racks.length} racks` : 'in one rack',
      { gap: keys.is_partial && 'at least: no rack is complete' }),
    tile('Memory', bytes(ring.total('memory')),
      fullest && `fullest node at ${percent(memory_of(fullest.figures).share)}`, { gap }),
    tile('Not yet replicated', behind_text({ behind }) || '0',
      late.length ? `for ${counted(late.length, 'node')}` : 'no replica is late',
      { tone: late.length ? 'care' : '',
        gap: behind.slots > 0 ? 'writes are no longer counted'
          : ring.nodes.some(node => behind_note(ring, node)) && 'not all writes are counted' }));
}

function left_page(ring) {
  return [headline('This node has left the ring', 'It owns no keys, and may be stopped'),
    finding_list([{ tone: 'idle', text: 'To see the ring, open the console of one of its ' +
      `${counted(ring.nodes.length, 'node')}.` }]), latest_events(ring)];
}

const latest_events = ring => section('Latest events', h('a', { href: '#/events' }, 'All events'),
  event_list(ring, ring.events.slice(-5)));

function overview_page({ ring, history }) {
  if (!ring.is_ring) return node_page({ ring, history }, ring.node(ring.self));
  if (ring.has_left) return left_page(ring);
  return [ring_headline(ring), finding_list(troubles(ring)), ring_tiles(ring), ring_picture(ring),
    chart_section(ring, history, ring.events, usual_charts(ring, which => `, ${which} node`)),
    node_table(ring), group_table(ring), review_section(ring, ring.nodes), latest_events(ring)];
}

function events_page({ ring }) {
  return [headline('Events', 'Starts, changes of state, leader and level, joins and departures'),
    event_list(ring, ring.events)];
}
