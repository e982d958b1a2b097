// What keeps the setup from being fit for production: the findings of --check-config, as the
// running nodes report them.

function review_section(ring, nodes) {
  const reporting = nodes.filter(node => node.figures);
  const rows = Object.entries(ring.review ?? {}).map(([name, text]) => {
    if (name === 'review:backup' && ring.is_backed_up()) return false;
    const affected = reporting.filter(node => node.figures[name]).map(node => node.number);
    const is_of_some = affected.length < reporting.length;
    return affected.length > 0 && h('li.care',
      h('span', text, is_of_some && [' At ', node_links(ring, affected), '.']));
  }).filter(Boolean);
  const silent = nodes.filter(node => !node.figures).map(node => node.number);
  const verdict = silent.length > 0
    ? h('li.idle', h('span', 'No findings, but nothing is known of ', node_links(ring, silent), '.'))
    : h('li.good', h('span', 'The setup is fit for production: none of the checks has a finding.'));
  return reporting.length > 0 &&
    section('Before production', null, h('ul.findings.review.card', rows.length ? rows : verdict));
}
