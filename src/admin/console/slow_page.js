// The page that answers "why is it slow?".

const kRowsShown = 8;
const hidden = what => h('span.hidden', `${what} hidden`);

function sign_in(diagnosis) {
  if (view.authorization && diagnosis.viewer) {
    return h('p.viewer', `Signed in as ${diagnosis.viewer}. `,
      h('button.link', { 'data-action': 'sign_out' }, 'Sign out'));
  }
  const hides = [...diagnosis.hot, ...diagnosis.large].some(key => !('name' in key)) ||
    diagnosis.slow.some(row => !row.words);
  if (diagnosis.viewer && !hides) return null;
  return h('form.card.sign_in',
    h('span', view.is_refused ? h('b.refused', { role: 'alert' }, 'Wrong user or password. ')
      : h('b', 'Names of keys and arguments are hidden. '),
    soft('Sign in as a user of the database, or with admin.password.')),
    h('input', { name: 'user', placeholder: 'default', 'aria-label': 'User',
      autocomplete: 'username' }),
    h('input', { name: 'password', type: 'password', placeholder: 'Password',
      'aria-label': 'Password', autocomplete: 'current-password' }),
    h('button.solid', 'Sign in'));
}

function ranking(title, aside, columns, rows, nothing) {
  const is_cut = rows.length > kRowsShown && !view.shows_all;
  return section(title, aside, h('div.card',
    rows.length ? table(columns, is_cut ? rows.slice(0, kRowsShown) : rows) : empty(nothing),
    is_cut && h('div.more', h('button.link', { 'data-action': 'show_all' },
      `Show ${rows.length - kRowsShown} more`))));
}

const key_cell = (ring, key) => [
  'name' in key ? [h('code', visible(key.name)), key.is_cut && soft(' …')] : hidden('name'),
  h('small', key.db > 0 && `database ${key.db} · `, node_links(ring, key.nodes, 1))];
const with_meter = (text, share) => h('div.memory', h('span', text), meter(share));

function slow_commands(ring, { slow }) {
  const words = row => row.words ? h('code', row.words.map(visible).join(' '))
    : [h('code', command_name(row.name)), ' ', hidden('arguments')];
  return ranking('Slow commands', 'The slowest of the last hour, from the slow logs', [
    ['Command', words, 'lead'],
    ['Took', row => micros(row.duration_us), 'number'],
    ['When', row => `${ring.age(1000 * row.at_s)} ago`, 'number'],
    ['Node', row => node_link(ring.node(row.node)), 'tight.host'],
    ['Client', row => [row.client || soft(kDash),
      'through' in row && h('small', 'through ', node_link(ring.node(row.through)))], 'tight.host'],
  ], slow, 'No command was slower than latency.slowlog_log_slower_than.');
}

function hot_keys(ring, { hot, has_sampled }) {
  return ranking('Hottest keys', 'Sampled while this page is open', [
    ['Key', key => key_cell(ring, key), 'lead'],
    ['Latest', key => command_name(key.kind), 'tight'],
    ['Commands/s', key => with_meter(rate(key.size), key.size / hot[0].size), 'number'],
  ], hot, has_sampled ? 'No key stands out.' : 'Sampling…');
}

const UNCOUNTED_TYPES = ['string', 'MBbloomCF', 'CMSk-TYPE', 'TopK-TYPE', 'TDIS-TYPE'];

function large_keys(ring, { large, searched_share }) {
  const progress = `${percent(searched_share)} of the keys searched`;
  return ranking('Largest keys', searched_share < 1 ? progress : 'By memory, on one replica', [
    ['Key', key => key_cell(ring, key), 'lead'],
    ['Type', key => [key.kind, !UNCOUNTED_TYPES.includes(key.kind) &&
      h('small', counted(key.length, key.kind === 'MBbloom--' ? 'layer' : 'element'))], 'tight'],
    ['Size', key => with_meter(bytes(key.size), key.size / large[0].size), 'number'],
  ], large, searched_share < 1 ? 'Searching…' : 'There are no keys in memory.');
}

function busy_commands({ commands }) {
  const busy = sum(commands, row => row.busy);
  return ranking('Where the time goes', 'The last ten seconds', [
    ['Command', row => h('code', command_name(row.name)), 'lead'],
    ['Calls/s', row => rate(row.calls), 'number'],
    ['p99', row => micros(row.p99_us), 'number'],
    ['Share of time', row => with_meter(percent(row.busy / busy), row.busy / busy), 'number'],
  ], commands, 'No commands.');
}

// The commands or users that make up a figure, the largest first.
function parts_of(ring, figure) {
  const parts = new Set(ring.reporting.flatMap(node => Object.keys(node.figures)));
  return [...parts].filter(part => part.startsWith(`${figure}:`) && ring.total(part) > 0)
    .sort((a, b) => ring.total(b) - ring.total(a)).map(part => part.slice(figure.length + 1));
}

function commands_of(ring, figure) {
  const kMost = 5;
  return parts_of(ring, figure).slice(0, kMost)
    .map(name => `${command_name(name)} ${rate(ring.total(`${figure}:${name}`))}/s`).join(', ');
}

function load_by_user(ring) {
  const of = (figure, user) => ring.total(`user_${figure}:${user}`);
  const users = new Set([...parts_of(ring, 'user_requests'), ...parts_of(ring, 'user_connections')]);
  return ranking('Load by user', 'The last ten seconds', [
    ['User', user => h('code', visible(user)), 'lead'],
    ['Connections', user => whole(of('connections', user)), 'number'],
    ['Requests/s', user => rate(of('requests', user)), 'number'],
    ['Traffic', user => `${bytes(of('bytes', user))}/s`, 'number'],
    ['Slowed/s', user => rate(of('delayed', user)), 'number'],
  ], [...users], 'No client is connected.');
}

function detours(ring) {
  const rows = [
    ['forwarded', 'Forwarded', 'Sent on to the node that owns the key'],
    ['split', 'Split across owners', 'As MGET or SUNION on keys of several owners'],
    ['crossing', 'Locked across owners', 'Atomic on keys of several owners, at more round trips'],
    ['failed_over', 'Failed over', 'The preferred replica was down or slow']];
  return ranking('Requests that need other nodes', 'The last ten seconds', [
    ['Kind', ([figure, name, meaning]) =>
      [name, h('small', commands_of(ring, figure) || meaning)], 'lead'],
    ['Per second', ([figure]) => rate(ring.total(figure)), 'number'],
    ['Most at', ([figure]) => ring.total(figure) ? node_link(ring.worst(figure)) : soft(kDash),
      'tight.host'],
  ], rows.filter(([figure]) => ring.has(figure)), 'No node has reported.');
}

function differing_settings(ring, { settings }) {
  const values = setting => [...setting.values].sort((a, b) => b.nodes.length - a.nodes.length)
    .map(({ value, nodes }) => h('div.setting', h('code', visible(value)),
      soft(' on ', nodes.length > 3 ? counted(nodes.length, 'node') : node_links(ring, nodes, 3))));
  return ranking('Settings that differ', 'Without addresses, paths and secrets', [
    ['Setting', setting => h('code', setting.name), 'lead'], ['Values', values, 'wide'],
  ], settings, 'All nodes have the same settings.');
}

function slow_page({ ring, diagnosis }) {
  const title = 'Why is it slow?';
  if (!diagnosis) return headline(title, 'Asking the nodes…');
  const absent = ring.nodes.map(node => node.number).filter(n => !diagnosis.nodes.includes(n));
  const found = brakes(ring, diagnosis);
  return [
    headline(title, `What ${counted(diagnosis.nodes.length, 'node')} found`,
      absent.length > 0 && ['nothing from ', node_links(ring, absent)]),
    finding_list(found.length ? found : [{ tone: 'good', text: 'Nothing stands out.' }], 7),
    h('div', sign_in(diagnosis)), slow_commands(ring, diagnosis),
    h('div.pair', hot_keys(ring, diagnosis), large_keys(ring, diagnosis)),
    ring.is_ring ? [h('div.pair', busy_commands(diagnosis), detours(ring)),
      h('div.pair', load_by_user(ring), differing_settings(ring, diagnosis))]
      : h('div.pair', busy_commands(diagnosis), load_by_user(ring))];
}
