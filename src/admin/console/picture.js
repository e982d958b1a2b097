// The picture of the ring: each datacenter as a circle with a track for each rack, and the same
// racks unrolled, with the nodes' token ranges.

function arc(radius, first, last) {
  const share = (last - first + 1) / kTokens;
  const gap = share === 1 ? 0 : Math.min(share / 2, 0.25 / radius);
  return { r: radius, pathLength: 1, 'stroke-dasharray': `${share - gap} 1`,
    'stroke-dashoffset': -(first / kTokens + gap / 2) };
}

function dc_circle(racks) {
  const nodes = racks.flatMap(([, members]) => members);
  const track = Math.min(9, 24 / racks.length);
  return h('div.circle',
    h('svg', { viewBox: '-50 -50 100 100', 'aria-hidden': 'true' }, racks.map(([, members], i) =>
      members.map(node => node.ranges.map(range => h(`circle.${tone_of(node.state)}`,
        { ...arc(50 - track * (i + 0.5), ...range), 'stroke-width': 0.78 * track }))))),
    h('b', `${nodes.filter(node => node.state === 'NORMAL').length}/${nodes.length}`));
}

function range_bar(node, [first, last]) {
  const task = node.tasks.find(each => each.total > 0);
  const share = task && task_share(task);
  const note = task ? `${task.what} ${Math.floor(100 * share)}%`
    : node.state === 'NORMAL' ? '' : state_name(node.state).toLowerCase();
  const place = tokens => `${(100 * tokens / kTokens).toFixed(3)}%`;
  const title = `${node.address}, ${note || 'normal'}: tokens ${whole(first)} to ${whole(last)}`;
  return h(`a.range.${task && node.state === 'NORMAL' ? 'busy' : tone_of(node.state)}`,
    { href: node_href(node), title, 'aria-label': title,
      style: `left:${place(first)};width:${place(last - first + 1)}` },
    task && h('i', { style: `width:${(100 * share).toFixed(1)}%` }),
    h('span.address', node.address), note && h('span.note', note));
}

function ring_picture(ring) {
  const dcs = grouped(ring.nodes, node => node.dc).map(([dc, nodes]) => {
    const racks = grouped(nodes, node => node.rack);
    return h('div.dc', h('div.place', dc_circle(racks), h('h3', dc)),
      h('div.racks', racks.map(([rack, members]) => [h('span.rack', { title: rack }, rack),
        h('div.ranges', members.map(node => node.ranges.map(range => range_bar(node, range))))]),
      h('div.tokens', ['token 0', '2³¹', '2³²'].map(token => h('span', token)))));
  });
  const tasks = ring.nodes.flatMap(node => node.tasks.map(task => [node, task]));
  // Repairs that only wait for a node that is down come last.
  tasks.sort(([, a], [, b]) => a.waits_for.length - b.waits_for.length);
  const most = view.shows_all ? tasks.length : 4;
  return section('Token ranges', 'Each rack holds all keys once',
    h('div.picture.card', dcs, tasks.slice(0, most).map(each => task_row(ring, ...each)),
      tasks.length > most && h('div.task', h('button.link', { 'data-action': 'show_all' },
        `Show ${counted(tasks.length - most, 'more task')}`))));
}
