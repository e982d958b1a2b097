// What keeps the setup from being fit for production: the findings of --check-config, as the
// running nodes report them.

function review_section(ring, nodes) {
  const reporting = nodes.filter(node => node.figures);
  const rows = Object.entries(ring.review ?? {}).map(([name, text]) => {
    const affected = reporting.filter(node => node.figures[name]).map(node => node.number);
    const is_of_some = affected.length < reporting.length;
    return affected.length > 0 && h('li.care',
      h('span', text, is_of_some && [' At ', node_links(ring, affected), '.']));
  }).filter(Boolean);
  return rows.length > 0 &&
    section('Before production', null, h('ul.findings.review.card', rows));
}
