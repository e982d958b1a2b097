// What the overview's data says about the ring and its nodes. Nothing here makes an element.

const kTokens = 2 ** 32;
const kStates = {
  NORMAL: ['good', 'serves reads and writes'],
  DOWN: ['bad', 'does not answer'],
  LOADING: ['busy', 'is filling its memory'],
  REFILLING: ['busy', 'has stopped serving to copy data again'],
  LEAVING: ['busy', 'is finishing its requests'],
  FENCED: ['bad', 'runs no writes: its clock is off or its disk fails'],
  STANDBY: ['care', 'runs no commands'],
  WRITES_ONLY: ['care', 'serves no reads'],
};
// Of a member that has keys and keeps them, the role is empty.
const kRoleTones = { spare: 'idle', joining: 'busy', leaving: 'busy', removed: 'bad' };
// Each node reports these, but they are the ring's.
const kRingTasks = new Set(['change', 'spares']);
const kWhyMissing = {
  down: 'No figures: the node is down',
  silent: 'No figures: it has not reported',
};

const tone_of = state => kStates[state]?.[0] ?? 'care';
const state_name = state => capital(state.toLowerCase().replaceAll('_', ' '));
const sum = (items, value) => items.reduce((total, item) => total + (value(item) ?? 0), 0);
const largest = (items, value) =>
  items.reduce((best, item) => (value(item) ?? -1) > (best ? value(best) : -1) ? item : best, null);

function grouped(items, key) {
  const groups = new Map();
  for (const item of items) groups.set(key(item), [...groups.get(key(item)) ?? [], item]);
  return [...groups];
}

class Ring {
  constructor(overview) {
    Object.assign(this, { groups: [] }, overview);
    for (const node of this.nodes) {
      node.address ??= location.hostname + (node.figures ? `:${node.figures.port}` : '');
      node.ring_tasks = (node.tasks ?? []).filter(task => kRingTasks.has(task.what));
      node.tasks = (node.tasks ?? []).filter(task => !kRingTasks.has(task.what));
      node.warnings ??= [];
    }
    this.has_left = this.is_ring && !this.node(this.self);
    this.reporting = this.nodes.filter(node => node.figures);
    this.change = (this.reporting.find(node => node.number === this.self) ?? this.reporting[0])
      ?.ring_tasks.find(task => task.what === 'change');
    // A spare, and a node that is still joining, own no keys.
    const owners = this.nodes.filter(node => !this.is_ring || node.ranges.length > 0);
    this.racks = grouped(owners, node => `${node.dc}:${node.rack}`).map(([, nodes]) => nodes);
  }

  node(number) { return this.nodes.find(node => node.number === number); }
  total(figure) { return sum(this.reporting, node => node.figures[figure]); }
  has(figure) { return this.reporting.some(node => figure in node.figures); }
  worst(figure) { return largest(this.reporting, node => node.figures[figure]); }
  age(ms) { return ms ? duration((this.now_ms - ms) / 1000) : undefined; }

  // Each rack has all keys, so one whose nodes all serve and report tells their number.
  keys() {
    const count = rack => sum(rack, node => node.figures?.keys);
    const full = this.racks.filter(rack =>
      rack.every(node => node.figures && tone_of(node.state) !== 'busy'));
    const racks = full.length ? full : this.racks;
    return { count: Math.max(...racks.map(count)), is_partial: !full.length };
  }

  // One node can back up all keys, and so can the snapshots of all nodes of a rack.
  is_backed_up() {
    const has_own = node => node.figures && !node.figures['review:backup'];
    return this.has('backs_up_ring') || this.racks.some(rack => rack.every(has_own));
  }

  // Of a figure that is a time; 0: no node has one.
  newest(figure) { return this.worst(figure)?.figures[figure] ?? 0; }

  // Of all tokens, the share that no node serves.
  unserved_share() {
    if (!this.is_ring) return 0;
    const serving = this.nodes.filter(node => node.state === 'NORMAL' || node.state === 'FENCED');
    let end = 0, unserved = 0;
    for (const [first, last] of serving.flatMap(node => node.ranges).sort((a, b) => a[0] - b[0])) {
      unserved += Math.max(0, first - end);
      end = Math.max(end, last + 1);
    }
    return (unserved + kTokens - end) / kTokens;
  }

  event_text(event) {
    const name = event.address ?? 'The node';
    const [read, write] = event.detail.split(' ');
    switch (event.kind) {
      case 'started': return `${name} started, version ${event.detail}`;
      case 'joined': return `${name} joined the ring`;
      case 'elected':
        return `${name} became the leader of the keys from token ${event.detail}`;
      case 'left': return `${name} left the ring`;
      case 'levels': return `Levels changed: reads at ${read}, writes at ${write}`;
      case 'overrun': return `${name} has missed too many writes to keep: slots will be compared`;
      case 'state': return `${name} is ${state_name(event.detail).toLowerCase()}`;
      default: return `${name}: ${event.kind} ${event.detail}`;
    }
  }
}

const event_tone = event =>
  event.kind === 'state' ? tone_of(event.detail) : event.kind === 'overrun' ? 'care' : 'busy';
const share_of = ranges => sum(ranges, ([first, last]) => last - first + 1) / kTokens;
// What it owns, and will.
const share_text = node => [...new Set([node.ranges, node.next_ranges].map(ranges =>
  percent(share_of(ranges))))].join(' → ');
// A node that serves is described by its role, if that is not the usual one.
const standing_of = node => node.state === 'NORMAL' && node.role
  ? { name: capital(node.role), tone: kRoleTones[node.role] }
  : { name: state_name(node.state), tone: tone_of(node.state) };
const task_share = task => task.total ? Math.min(task.done / task.total, 0.99) : undefined;

// How much a node has of the keys that it is to get. The change's own task has the steps around it.
function copied_share(ring, node) {
  const copy = node.tasks.find(task => task.what === 'copy');
  return copy ? task_share(copy) : /step [34]/.test(ring.change?.phase) ? 0.99 : 0;
}

// Without maxmemory, the machine is the limit.
function memory_of({ maxmemory, machine_memory, memory, memory_uncounted, makes_room }) {
  const limit = maxmemory || machine_memory;
  const share = (memory - (maxmemory ? memory_uncounted : 0)) / limit;
  const is_tight = share > 0.9 && !(maxmemory && makes_room);
  return { limit, share, tone: !is_tight ? '' : share < 1 ? 'care' : 'bad' };
}

// Why the count of writes that a node lacks has fallen, or is too low.
function behind_note(ring, node) {
  if (node.behind?.slots) {
    return 'The writes that it has missed are no longer kept or counted: it will compare ' +
      `${whole(node.behind.slots)} of ${counted(ring.slots, 'slot')} with its replicas.`;
  }
  if (node.state !== 'DOWN') return '';
  const has_forgotten = other => other !== node && (other.rack !== node.rack || other.dc !== node.dc) &&
    (other.state === 'DOWN' || (node.since_ms > 0 && other.started_ms > node.since_ms));
  return ring.nodes.some(has_forgotten)
    ? 'What it has missed from nodes that are down, or have restarted since, is not counted.' : '';
}

function behind_text({ behind }) {
  if (behind?.slots) return counted(behind.slots, 'slot');
  return behind?.writes ? counted(behind.writes, 'write') : '';
}
