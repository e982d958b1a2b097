// The table of all nodes, which can be sorted by each column.

function memory_cell(figures) {
  const { limit, share, tone } = memory_of(figures);
  const title = figures.maxmemory ? 'of memory.maxmemory' : 'of the machine: there is no limit';
  return h('div.memory', { title: `${percent(share)} ${title}` },
    h('span', bytes(figures.memory), soft(` of ${bytes(limit)}`)), meter(share, tone));
}

// [title, figure, cell]
const kFigureColumns = [
  ['Requests/s', 'requests', figures => rate(figures.requests)],
  ['p99', 'p99_us', figures => micros(figures.p99_us)],
  ['Errors/s', 'errors', figures => figures.errors ? rate(figures.errors) : soft('0')],
  ['CPU', 'cores', figures => percent(figures.cores)],
  ['Memory', 'memory', memory_cell],
  ['Disk', 'disk', figures => 'disk' in figures ? bytes(figures.disk) : soft(kDash)],
];

const figure_columns = ring =>
  kFigureColumns.filter(([, figure]) => figure !== 'disk' || ring.has(figure));

function node_order(a, b) {
  const first_token = node => node.ranges[0]?.[0] ?? kTokens;
  const weight = node => view.order === 'state' ? Number(node.state !== 'NORMAL')
    : view.order === 'behind' ? node.behind.bytes + node.behind.slots
    : view.order === 'share' ? share_of(node.ranges)
    : node.figures?.[view.order] ?? -1;
  return weight(b) - weight(a) || a.dc.localeCompare(b.dc) ||
    a.rack.localeCompare(b.rack, 'en', { numeric: true }) || first_token(a) - first_token(b);
}

function node_row(ring, node) {
  const cell = (style, title, ...content) => h(`td.${style}`, { 'data-title': title }, content);
  const behind = behind_text(node), columns = figure_columns(ring);
  return h('tr',
    cell('lead', 'Node', node_link(node),
      h('small', `${node.dc} · ${node.rack}`, node.number === ring.self && ' · this node')),
    cell('state', 'State', badge(node),
      h('small', node.since_ms ? { title: `Since ${date_and_clock(node.since_ms)}` } : {},
        node.since_ms ? `for ${ring.age(node.since_ms)}` : '')),
    cell('number.share', 'Share', share_text(node),
      node.gained_ranges.length > 0 && meter(copied_share(ring, node))),
    cell('version', 'Version', node.version ?? soft(kDash)),
    node.figures ? columns.map(([title, , show]) => cell('number', title, show(node.figures)))
      : h('td.absent', { colspan: columns.length }, h('span', kWhyMissing[node.missing])),
    cell('number', 'Behind', behind ? h('b.late', behind) : soft('0'),
      node.behind.slots > 0 ? h('small', 'to be compared')
        : node.behind.bytes > 0 && h('small', bytes(node.behind.bytes))));
}

function node_table(ring) {
  const head = (style, title, order) => h(`th.${style}`,
    { 'aria-sort': view.order === order && order !== 'place' && 'descending' },
    h('button.link', { 'data-action': 'order', value: order }, title));
  return section('Nodes', 'Rates and latency of the last ten seconds', h('div.card', h('table.nodes.cards',
    h('thead', h('tr', head('', 'Node', 'place'), head('', 'State', 'state'),
      head('number', 'Share', 'share'), h('th', 'Version'),
      figure_columns(ring).map(([title, figure]) => head('number', title, figure)),
      head('number', 'Behind', 'behind'))),
    h('tbody', [...ring.nodes].sort(node_order).map(node => node_row(ring, node))))));
}
