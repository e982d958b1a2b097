// The table of the groups of replicas, with their leaders.

const kGroupRowsMax = 12;

const group_lag = group => Math.max(0, ...group.followers.map(follower => follower.lag));

function group_row(ring, group) {
  const cell = (style, title, ...content) => h(`td.${style}`, { 'data-title': title }, content);
  const leader = ring.node(group.leader);
  const followers = group.followers.filter(({ node }) => ring.node(node));
  return h('tr',
    cell('lead', 'Group', `From token ${group.token}`,
      h('small', `${group.dc} · ${percent(group.tokens / kTokens)} of the keys`)),
    cell('host', 'Leader', leader ? [node_link(leader),
      h('small', `elected ${ring.age(Math.min(group.elected_ms, ring.now_ms))} ago`)]
      : group.is_stalled ? h('b.late', 'None') : soft('None')),
    cell('host', 'Followers', followers.map(({ node, lag }) => h('div', node_link(ring.node(node)),
      leader && soft(lag ? ` lags by ${whole(lag)}` : ' has no lag')))),
    cell('number', 'Elections', whole(group.elections)));
}

function group_table(ring) {
  if (!ring.groups.length) return null;
  const shown = [...ring.groups].sort((a, b) => b.is_stalled - a.is_stalled ||
    (ring.groups.length > kGroupRowsMax && group_lag(b) - group_lag(a))).slice(0, kGroupRowsMax);
  return section('Leaders', shown.length < ring.groups.length
    ? `The ${shown.length} of ${ring.groups.length} groups that lag most; RING STATUS GROUPS has all`
    : 'Lag in log entries, of one or more writes; elections since this node started',
  h('div.card', h('table.groups.cards',
    h('thead', h('tr', h('th', 'Group'), h('th', 'Leader'), h('th', 'Followers'),
      h('th.number', 'Elections'))),
    h('tbody', shown.map(group => group_row(ring, group))))));
}
