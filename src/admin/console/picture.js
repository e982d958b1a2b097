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
  const owning = racks.filter(([, members]) => members.some(node => node.ranges.length > 0));
  const track = Math.min(9, 24 / owning.length);
  return h('div.circle',
    h('svg', { viewBox: '-50 -50 100 100', 'aria-hidden': 'true' }, owning.map(([, members], i) =>
      members.map(node => node.ranges.map(range => h(`circle.${tone_of(node.state)}`,
        { ...arc(50 - track * (i + 0.5), ...range), 'stroke-width': 0.78 * track }))))),
    h('b', `${nodes.filter(node => node.state === 'NORMAL').length}/${nodes.length}`));
}

// `done` is the share of the node's work on the range, if it has any.
function bar(node, [first, last], { tone, note, done }) {
  const place = tokens => `${(100 * tokens / kTokens).toFixed(3)}%`;
  const title = `${node.address}, ${note || 'normal'}: tokens ${whole(first)} to ${whole(last)}`;
  return h(`a.range.${tone}`,
    { href: node_href(node), title, 'aria-label': title,
      style: `left:${place(first)};width:${place(last - first + 1)}` },
    done !== undefined && h('i', { style: `width:${(100 * done).toFixed(1)}%` }),
    h('span.address', node.address), h('span.part', percent(share_of([[first, last]]))),
    note && h('span.note', note),
    done !== undefined && h('span.note.brief', `${Math.floor(100 * done)}%`));
}

function owned_bars(node) {
  const task = node.tasks.find(each => each.total > 0 && each.what !== 'copy');
  const done = task && task_share(task);
  const { name, tone } = standing_of(node);
  const note = task ? `${task.what} ${Math.floor(100 * done)}%`
    : name === 'Normal' ? '' : name.toLowerCase();
  return node.ranges.map(range =>
    bar(node, range, { tone: task && node.state === 'NORMAL' ? 'busy' : tone, note, done }));
}

function gained_bars(ring, node) {
  const done = copied_share(ring, node);
  const tone = node.state === 'DOWN' ? 'bad' : 'busy';
  return node.gained_ranges.map(range =>
    bar(node, range, { tone, note: `${Math.floor(100 * done)}% copied`, done }));
}

// A track with the ranges that its nodes own, and one with those that they are about to get.
function rack_tracks(ring, rack, members) {
  const tracks = [members.flatMap(owned_bars), members.flatMap(node => gained_bars(ring, node))]
    .filter(bars => bars.length).map(bars => h('div.ranges', bars));
  return [h('span.rack', rack),
    h('div.tracks', tracks.length ? tracks : soft('No keys: it has only spares'))];
}

function ring_picture(ring) {
  const dcs = grouped(ring.nodes, node => node.dc).map(([dc, nodes]) => {
    const racks = grouped(nodes, node => node.rack);
    return h('div.dc', h('div.place', dc_circle(racks), h('h3', dc)),
      h('div.racks', racks.map(each => rack_tracks(ring, ...each)),
      h('div.tokens', ['token 0', '2³¹', '2³²'].map(token => h('span', token)))));
  });
  const tasks = ring.nodes.flatMap(node => node.tasks.map(task => [node, task]));
  // Repairs that only wait for a node that is down come last.
  tasks.sort(([, a], [, b]) => a.waits_for.length - b.waits_for.length);
  if (ring.change) tasks.unshift([undefined, ring.change]);
  const most = view.shows_all ? tasks.length : 4;
  return section('Token ranges', 'Each rack holds all keys once',
    h('div.picture.card', dcs, tasks.slice(0, most).map(each => task_row(ring, ...each)),
      tasks.length > most && h('div.task', h('button.link', { 'data-action': 'show_all' },
        `Show ${counted(tasks.length - most, 'more task')}`))));
}
