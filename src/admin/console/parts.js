// The small elements that the pages share.

const node_href = node => `#/node/${node.number}`;
const node_link = node => node ? h('a', { href: node_href(node) }, node.address) : 'a former node';
const soft = (...content) => h('span.soft', ...content);
const empty = text => h('p.empty', text);
const badge = node => h(`span.badge.${standing_of(node).tone}`, standing_of(node).name);

const meter = (share, tone = '') =>
  h(`span.meter.${tone}`, h('i', { style: `width:${Math.min(100, 100 * share).toFixed(1)}%` }));

function node_links(ring, numbers, most = 2) {
  const links = numbers.slice(0, most).map((number, i) =>
    [i > 0 && ', ', node_link(ring.node(number))]);
  return [links, numbers.length > most && soft(` +${numbers.length - most}`)];
}

const section = (title, aside, ...content) =>
  h('section', h('div.heading', h('h2', title), h('div.aside', aside)), ...content);

const headline = (title, ...facts) =>
  h('div.headline', h('h1', title),
    h('p.facts', facts.filter(Boolean).map(fact => h('span', fact))));

// `gap` says what the figure leaves out.
const tile = (name, value, note, { gap, tone = '' } = {}) =>
  h(`div.tile.${tone}`, h('span.name', name), h('b', value), soft(note), gap && h('span.gap', gap));

function finding_list(findings, most = 5) {
  if (!findings.length) return null;
  const shown = findings.length > most + 1 && !view.shows_all ? findings.slice(0, most) : findings;
  return h('ul.findings.card',
    shown.map(({ tone, node, text }) =>
      h(`li.${tone}`, h('span', node && [node_link(node), ' '], text))),
    shown !== findings && h('li', h('button.link', { 'data-action': 'show_all' },
      `Show ${findings.length - most} more`)));
}

// Without a node, the task is the ring's.
function task_row(ring, node, task) {
  const share = task_share(task);
  const facts = [
    share !== undefined && `${Math.floor(100 * share)}%`,
    task.keys_per_second > 0 && `${whole(task.keys_per_second)} keys/s`,
    task.bytes_per_second > 0 && `${bytes(task.bytes_per_second)}/s`,
    task.seconds_left >= 0 && `about ${duration(task.seconds_left)} left`,
    task.waits_for.length > 0 && ['waits for ', node_links(ring, task.waits_for)]];
  return h('div.task',
    h('span', h('b', capital(task.what)), ' of ', node ? node_link(node) : 'the ring',
      `: ${task.phase}`),
    meter(share ?? 0), h('span.facts', facts.filter(Boolean).map(fact => h('span', fact))));
}

function event_list(ring, events) {
  if (!events.length) return h('div.card', empty('Nothing has happened yet.'));
  return h('ul.events.card', [...events].reverse().map(event => h(`li.${event_tone(event)}`,
    h('span', ring.event_text(event)),
    h('time', date_and_clock(event.at_ms), h('span.ago', `${ring.age(event.at_ms)} ago`)))));
}

// A column is [title, cell of a row, class]. On a phone, rows with long cells become cards.
function table(columns, rows) {
  const is_wide = columns.some(([, , style]) => /wide|host/.test(style));
  return h(is_wide ? 'table.cards' : 'table',
    h('thead', h('tr', columns.map(([title, , style = '']) => h(`th.${style}`, title)))),
    h('tbody', rows.map(row => h('tr', columns.map(([title, cell, style = '']) =>
      h(`td.${style}`, { 'data-title': title }, cell(row)))))));
}
