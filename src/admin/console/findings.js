// What an operator should look at, in plain words. A finding is { tone, text, node }; the text goes
// on from the node's name, if there is one.

const kFarBehindBytes = 16 << 20;
const kCertificateWarningS = 14 * 86400;
const kTones = ['bad', 'care', 'busy', 'idle'];
const is_warning = ({ tone }) => tone === 'bad' || tone === 'care';

const by_urgency = findings =>
  findings.filter(Boolean).sort((a, b) => kTones.indexOf(a.tone) - kTones.indexOf(b.tone));

function node_troubles(ring, node) {
  const found = [];
  const add = (tone, text) => found.push({ tone, text, node });
  const behind = behind_text(node), note = behind_note(ring, node);
  if (node.state !== 'NORMAL') {
    const since = node.since_ms ? ` for ${ring.age(node.since_ms)}` : '';
    add(tone_of(node.state), (node.state === 'DOWN' ? `has been down${since || ' so far'}`
      : kStates[node.state]?.[1] ?? `is ${node.state}`) +
      (behind ? `, and is ${behind} behind. ` : '. ') + note);
  } else if (node.behind?.slots || node.behind?.bytes > kFarBehindBytes) {
    add('care', `is ${behind} behind. ${note}`);
  }
  if (node.warnings.length) add('care', `needs a look: ${node.warnings.join(', ')}.`);
  if (node.role === 'spare') {
    add('idle', ['is a spare, and has no keys. ', h('code', node.command_to_add),
      ' makes it a replica.']);
  }
  const figures = node.figures;
  if (!figures) return found;
  const memory = memory_of(figures);
  if (memory.tone) {
    add(memory.tone, `uses ${percent(memory.share)} of its memory. ` +
      (figures.maxmemory ? 'At the limit it refuses writes.' : 'It has no memory.maxmemory.'));
  }
  if (figures.disk_failing_since_s) {
    add('bad', `has not written to its disk for ${ring.age(1000 * figures.disk_failing_since_s)}` +
      `: ${node.disk_error}`);
  }
  // A compaction needs room for a second copy.
  if (figures.disk_free < figures.disk) {
    add('care', `has only ${bytes(figures.disk_free)} free on its disk.`);
  }
  for (const [name, at_s] of Object.entries(figures)) {
    const [figure, setting] = name.split(':'), left_s = at_s - ring.now_ms / 1000;
    if (figure !== 'expiry_s' || left_s > kCertificateWarningS) continue;
    add(left_s > 0 ? 'care' : 'bad', `has a certificate in ${setting} that ` +
      (left_s > 0 ? `expires in ${duration(left_s)}.` : `expired ${duration(-left_s)} ago.`));
  }
  if (figures.backup_is_failing) add('bad', 'cannot write backups: see backup_error in its INFO.');
  if (figures.disk_is_stalled) add('bad', 'waits for its disk for seconds.');
  if (figures.disk_is_damaged) add('bad', 'has a damaged file on its disk: see its log.');
  if (figures.disk_is_stuck) add('bad', 'has no free memory, and no value can move to disk.');
  if (figures.is_reading_disk) add('busy', 'is still reading its data from disk.');
  if (figures.clients > 0.9 * figures.maxclients) {
    add('care', `has ${whole(figures.clients)} of at most ${whole(figures.maxclients)} clients.`);
  }
  return found;
}

function troubles(ring) {
  const unserved = ring.unserved_share();
  const stalled = sum(ring.groups.filter(group => group.is_stalled), group => group.tokens) / kTokens;
  return by_urgency([
    stalled > 0 && { tone: 'bad', text: `${percent(stalled)} of the keys have no leader: their ` +
      'requests fail until a majority of their replicas can reach each other.' },
    unserved > 0 && { tone: 'bad', text: `No node serves ${percent(unserved)} of the keys.` },
    ...ring.nodes.flatMap(node => node_troubles(ring, node))]);
}

function commit_brake(ring, node) {
  const { commit_p50_us, commit_p99_us } = node.figures;
  if (!(commit_p50_us > 10_000 || commit_p99_us > 50_000)) return false;
  const followers = new Set(ring.groups.filter(group => group.leader === node.number)
    .flatMap(group => group.followers.map(follower => follower.node)));
  return { tone: 'care', node, text: ['waits for its followers to confirm writes: ' +
    `${micros(commit_p50_us)} as a rule, and ${micros(commit_p99_us)} at p99.`,
  followers.size > 0 && [' Look at the network, processors and disks of ',
    node_links(ring, [...followers]), '.']] };
}

function node_brakes(ring, node) {
  const { cores, cores_max, threads, executed, evictions } = node.figures;
  const { disk_delays_writes, disk_sync_us, disk_reads } = node.figures;
  const usable = Math.min(cores_max, threads);
  const care = text => ({ tone: 'care', node, text });
  return [
    commit_brake(ring, node),
    cores > 0.85 * usable &&
      care(`keeps ${digits(cores, 2)} of its ${counted(usable, 'processor')} busy.`),
    disk_delays_writes > 0 && care('slows its writes, since compaction does not keep up.'),
    disk_sync_us >= 5000 && care(`takes ${micros(disk_sync_us)} to sync its disk, so a client ` +
      `that waits for each reply makes at most ${rate(1e6 / disk_sync_us)} writes a second.`),
    disk_reads > 10 + 0.1 * executed && care(`reads ${rate(disk_reads)} values a second from ` +
      'disk: what is in use does not fit in memory.'),
    evictions > 10 + 0.1 * executed && care(`evicts ${rate(evictions)} keys a second.`),
    node.round_trip_us > 5000 && node.dc === ring.node(ring.self)?.dc &&
      care(`is ${micros(node.round_trip_us)} away, although it is in this datacenter.`),
  ];
}

// Likely causes of slowness.
function brakes(ring, diagnosis) {
  const care = (text, node) => ({ tone: 'care', text, node });
  const requests = ring.total('requests'), executed = ring.total('executed');
  const [hot] = diagnosis.hot, [large] = diagnosis.large;
  const slow = diagnosis.slow.find(row => ring.now_ms / 1000 - row.at_s < 300);
  const crossing = ring.total('crossing');
  return by_urgency([
    ...troubles(ring).filter(({ tone }) => tone !== 'idle'),
    ...ring.reporting.flatMap(node => node_brakes(ring, node)),
    slow && care(`took ${micros(slow.duration_us)} for ${command_name(slow.name)}, ` +
      `${ring.age(1000 * slow.at_s)} ago${slow.client ? `, sent by ${slow.client}` : ''}.`,
    ring.node(slow.node)),
    hot?.size > 50 + 0.1 * executed && care(`One key gets ` +
      `${percent(Math.min(1, hot.size / executed))} of all commands. More nodes would not share ` +
      'that load.'),
    large?.size > 16 << 20 && care(`One ${large.kind} takes ${bytes(large.size)}. ` +
      'Commands that read all of it hold up others.'),
    crossing > 10 + 0.05 * requests && care(`${rate(crossing)} commands a second lock keys of ` +
      'several owners. Hash tags or key groups keep such keys together.'),
    ring.total('split') > 10 + 0.25 * requests && care(`${rate(ring.total('split'))} commands a ` +
      'second are split across owners, and wait for the slowest of them.'),
    diagnosis.settings.length > 0 &&
      care(`The nodes differ in ${counted(diagnosis.settings.length, 'setting')}.`),
  ]);
}
