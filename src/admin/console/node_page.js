// The page of one node.

function node_tiles(node) {
  const figures = node.figures;
  if (!figures) return h('div.card', empty(`${kWhyMissing[node.missing]}.`));
  const memory = memory_of(figures);
  const reads = figures.hits + figures.misses;
  return h('div.tiles.card',
    tile('Requests per second', rate(figures.requests),
      `from ${counted(figures.clients, 'client')}`),
    tile('p99 latency', micros(figures.p99_us),
      'p50_us' in figures ? `median ${micros(figures.p50_us)}` : 'no requests'),
    tile('Errors per second', rate(figures.errors),
      `${percent(figures.requests ? figures.errors / figures.requests : 0)} of requests`),
    tile('Keys', whole(figures.keys),
      reads ? `${percent(figures.hits / reads)} of reads hit` : 'no reads'),
    tile('Memory', bytes(figures.memory), `${percent(memory.share)} of ${bytes(memory.limit)}`,
      { tone: memory.tone }),
    tile('CPU', percent(figures.cores), `${percent(figures.cores_max)} is available`));
}

function node_facts(ring, node) {
  const figures = node.figures;
  const ranges = node.ranges?.map(([first, last]) => h('div', `${whole(first)} to ${whole(last)}`));
  const restorable_s = ring.newest('restorable_s');
  const facts = {
    'Version': node.version && `${node.version} (${node.commit})`,
    'Started': node.started_ms &&
      `${date_and_clock(node.started_ms)}, ${ring.age(node.started_ms)} ago`,
    'Port for clients': figures && `${figures.port}`,
    'Network threads': figures && whole(figures.threads),
    'Traffic of clients': figures &&
      `${bytes(figures.input_bytes)}/s in, ${bytes(figures.output_bytes)}/s out`,
    'Memory limit': figures && (figures.maxmemory ? bytes(figures.maxmemory) : 'none'),
    'Evictions': figures?.maxmemory && `${rate(figures.evictions)} keys/s`,
    'Disk': figures && ('disk' in figures
      ? `${bytes(figures.disk)} used, ${bytes(figures.disk_free)} free` : 'not used'),
    'Values only on disk': figures?.cold_keys && whole(figures.cold_keys),
    'Can be restored up to': restorable_s && date_and_clock(1000 * restorable_s),
    'No backup since': figures?.is_durable && !restorable_s &&
      date_and_clock(1000 * Math.max(figures.saved_s, ring.newest('exported_s'))),
    'Behind the ring': ring.is_ring && (behind_text(node) || (behind_note(ring, node) ? 'unknown' : 'no')),
    'Round trip': node.state !== 'DOWN' && node.round_trip_us && micros(node.round_trip_us),
    'Tokens': ranges?.length > 0 &&
      [ranges.slice(0, 8), ranges.length > 8 && soft(`and ${ranges.length - 8} more ranges`)],
  };
  return h('dl.card', Object.entries(facts).filter(([, value]) => value)
    .map(([name, value]) => h('div', h('dt', name), h('dd', value))));
}

function node_page({ ring, history }, node) {
  if (!node) return headline('No such node', 'It may have left the ring.');
  const events = ring.events.filter(event => (event.node ?? node.number) === node.number);
  const place = !ring.is_ring ? ['a single node'] : [node.dc, node.rack,
    `${share_text(node)} of the keys`];
  return [
    headline([node.address, ' ', badge(node)], ...place,
      node.since_ms && `${state_name(node.state).toLowerCase()} for ${ring.age(node.since_ms)}`),
    finding_list(by_urgency(node_troubles(ring, node))), node_tiles(node),
    node.tasks.length > 0 && section('Tasks', null,
      h('div.picture.card', node.tasks.map(task => task_row(ring, node, task)))),
    chart_section(ring, history, events, usual_charts(ring, () => '')),
    review_section(ring, [node]),
    h('div.pair', section('Details', null, node_facts(ring, node)),
      section('Events', null, event_list(ring, events.slice(-10))))];
}
