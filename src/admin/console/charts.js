// Charts of the history, with the ring's events on them. A chart is { title, lines, format, axis },
// and a line [figure, name].

const kSpans = [[600, '10 min'], [3600, '1 hour']];

// The top of an axis: twice a round number, so that its middle is round, too.
function axis_top(most, base) {
  if (!(most > 0)) return 2;
  const unit = base ** Math.max(0, Math.floor(Math.log(most) / Math.log(base)));
  const power = 10 ** Math.floor(Math.log10(most / unit / 2));
  return 2 * unit * power *
    [1, 1.5, 2, 2.5, 3, 4, 5, 6, 8, 10].find(step => 2 * unit * power * step >= most);
}

// The stretches of a line, as pairs of a time and a value. It breaks where points are missing.
function stretches(history, figure, from_s) {
  const all = [];
  let last_s = -Infinity;
  history.at_s.forEach((at_s, i) => {
    const value = history[figure][i];
    if (at_s < from_s || value === null) return;
    if (at_s - last_s > history.step_s) all.push([]);
    all.at(-1).push([at_s, value]);
    last_s = at_s;
  });
  return all;
}

// The times, as pairs, for which some node's figures are missing.
function gaps({ outages }) {
  const all = [];
  for (const { from_ms, to_ms } of [...outages].sort((a, b) => a.from_ms - b.from_ms)) {
    const last = all.at(-1);
    if (last?.[1] >= from_ms / 1000) last[1] = Math.max(last[1], to_ms / 1000);
    else all.push([from_ms / 1000, to_ms / 1000]);
  }
  return all;
}

class Timeline {
  constructor(ring, history, events) {
    this.history = history;
    this.to_s = ring.now_ms / 1000;
    const is_young = !(this.to_s - history.at_s[0] > 2 * kSpans[0][0]);
    this.span_s = view.span_s ?? kSpans[is_young ? 0 : 1][0];
    this.from_s = this.to_s - this.span_s;
    this.gaps = gaps(history).filter(([, to]) => to > this.from_s);
    this.events = events.filter(event => event.at_ms / 1000 >= this.from_s);
    // Events that would overlap share a mark, in the colour of the worst.
    this.marks = grouped(this.events, event => Math.round(event.at_ms / 20 / this.span_s))
      .map(([, near]) => near.find(event => event_tone(event) === 'bad') ?? near[0])
      .map(event => ({ event, title: this.near(event.at_ms / 1000).map(each =>
        ring.event_text(each)).slice(0, 12).join('\n') }));
    // No finger hits a point exactly, so the pointer goes to one that is near.
    const aimed_s = this.from_s + (view.pointed ?? NaN) * this.span_s;
    const reach_s = this.missing_at(aimed_s) ? history.step_s / 2 : this.span_s / 25;
    const distances = history.at_s.map(at => Math.abs(at - aimed_s));
    const least_s = Math.min(...distances);
    this.pointed = least_s <= reach_s ? distances.indexOf(least_s) : -1;
    this.pointed_s = history.at_s[this.pointed] ?? aimed_s;
  }

  x(at_s) { return Math.max(0, Math.min(100, 100 * (at_s - this.from_s) / this.span_s)); }
  left(at_s) { return { style: `left:${this.x(at_s).toFixed(2)}%` }; }

  // How many nodes the figures of that time lack.
  missing_at(at_s) {
    return this.history.outages.filter(each =>
      each.from_ms <= 1000 * at_s && 1000 * at_s <= each.to_ms).length;
  }

  near(at_s) {
    return this.events.filter(event => Math.abs(event.at_ms / 1000 - at_s) <= this.span_s / 50);
  }

  ticks() {
    const every_s = this.span_s > 600 ? 900 : 180;
    const ticks = [];
    for (let at = Math.ceil(this.from_s / every_s) * every_s; at < this.to_s; at += every_s) {
      if (this.x(at) > 3 && this.x(at) < 95) ticks.push(at);
    }
    return ticks;
  }
}

function line_paths(time, points, top, number) {
  const at = ([at_s, value]) => `${time.x(at_s).toFixed(2)} ${(100 - 100 * value / top).toFixed(2)}`;
  const line = points.map(stretch => `M${stretch.map(at).join('L')}h0.01`).join('');
  const area = points.map(stretch =>
    `M${at([stretch[0][0], 0])}L${stretch.map(at).join('L')}V100`).join('');
  return [number === 0 && h('path.area', { d: area }), h(`path.line.line${number}`, { d: line })];
}

function chart(time, { title, lines, format, axis = format }) {
  const { history } = time;
  const points = lines.map(([figure]) => stretches(history, figure, time.from_s));
  const most = Math.max(0, ...points.flat(2).map(([, value]) => value));
  const top = axis_top(most, format === bytes ? 1024 : 1000);
  const is_pointed = !Number.isNaN(time.pointed_s);
  const is_current = time.to_s - history.at_s.at(-1) <= 3 * history.step_s;
  const shown = is_pointed ? time.pointed : is_current ? history.at_s.length - 1 : -1;
  return h('figure.chart.card',
    h('figcaption', h('span.name', title), h('span.values', lines.map(([figure, name], i) =>
      h('span', name && h(`span.key.line${i}`, name), h('b', format(history[figure][shown])))))),
    h('div.plot', { role: 'img', 'aria-label': `${title}, at most ${format(most)}` },
      time.gaps.map(([from, to]) => h('div.missing',
        { style: `left:${time.x(from).toFixed(2)}%;right:${(100 - time.x(to)).toFixed(2)}%` })),
      [0, 0.5, 1].map(share => h('div.level', { style: `bottom:${100 * share}%` },
        h('span', share ? axis(share * top) : '0'))),
      time.ticks().map(at => h('span.tick', time.left(at), clock(1000 * at, 'short'))),
      h('svg', { viewBox: '0 0 100 100', preserveAspectRatio: 'none' },
        points.map((each, i) => line_paths(time, each, top, i))),
      time.marks.map(({ event, title }) => h(`div.mark.${event_tone(event)}`,
        { ...time.left(event.at_ms / 1000), title })),
      is_pointed && h('div.pointer', time.left(time.pointed_s),
        h(`span.${time.x(time.pointed_s) > 50 ? 'before' : ''}`, clock(1000 * time.pointed_s)))));
}

// What happened at the time that is pointed at; otherwise what the marks mean.
function chart_legend(ring, time) {
  if (Number.isNaN(time.pointed_s)) {
    return [!time.history.at_s.length && h('span', 'The first points come within ten seconds'),
      time.events.length > 0 && h('span.legend.event', 'Event'),
      time.gaps.length > 0 && h('span.legend.hatched', 'Figures of a node are missing')];
  }
  const distance = event => Math.abs(event.at_ms / 1000 - time.pointed_s);
  const near = time.near(time.pointed_s).sort((a, b) => distance(a) - distance(b));
  const missing = time.missing_at(time.pointed_s);
  return h('span.pointed', h('b', clock(1000 * time.pointed_s)),
    near.length > 0 && ` ${ring.event_text(near[0])}`,
    near.length > 1 && `, and ${counted(near.length - 1, 'more event')}`,
    !near.length && missing > 0 && ` Without ${counted(missing, 'node')}`);
}

function chart_section(ring, history, events, charts) {
  if (!history) return section('History', null, h('div.card', empty('Loading…')));
  const time = new Timeline(ring, history, events);
  const spans = h('span.switch', kSpans.map(([span_s, name]) => h('button',
    { 'data-action': 'span', value: span_s, 'aria-pressed': `${span_s === time.span_s}` }, name)));
  return section('History', [h('span.legends', chart_legend(ring, time)), spans],
    h('div.charts', charts.filter(Boolean).map(each => chart(time, each))));
}

// The same for the ring and for a node. `whose` names what does not add up over nodes.
function usual_charts(ring, whose) {
  return [
    { title: 'Requests per second', lines: [['requests']], format: rate, axis: compact },
    { title: `Latency${whose('slowest')}`, lines: [['p99_us', 'p99'], ['p50_us', 'p50']],
      format: micros },
    { title: 'Errors per second', lines: [['errors']], format: rate, axis: compact },
    { title: `CPU${whose('busiest')}`, lines: [['cores']], format: percent },
    ring.has('disk') ? { title: 'Memory and disk', lines: [['memory', 'RAM'], ['disk', 'disk']],
      format: bytes } : { title: 'Memory', lines: [['memory']], format: bytes },
    ring.is_ring ? { title: 'Writes held for late replicas', lines: [['held_writes']],
      format: whole, axis: compact } : { title: 'Clients', lines: [['clients']], format: whole },
  ];
}
