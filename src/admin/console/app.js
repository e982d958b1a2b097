// Asks the node for data, follows the address and the user, and draws the page.

const kPollMs = 2000;
const kHistoryPollMs = 5000;

// What the user has chosen. A password is kept only here, so a reload signs out.
const view = { order: 'place', span_s: Number(sessionStorage.getItem('span_s')) || undefined };
const data = {};
let poll_timer, polls = 0;

// A proxy may serve the page below a prefix, which a visitor may give without the last slash.
const url_of = path => `${location.origin}${location.pathname.replace(/\/?$/, '/')}${path}`;

// `history` tells which one the page needs of a ring, if any.
function route() {
  const [, page = '', number] = location.hash.split('/');
  if (page === 'node') {
    const node = ring => /^\d+$/.test(number) ? ring.node(Number(number)) : undefined;
    return { draw: () => node_page(data, node(data.ring)),
      history: ring => node(ring) && `history/${node(ring).number}` };
  }
  if (page === 'slow') return { page, draw: () => slow_page(data) };
  if (page === 'events') return { page, draw: () => events_page(data) };
  if (page !== '') return { draw: () => headline('No such page') };
  return { page, draw: () => overview_page(data), history: () => 'history' };
}

function frame(content) {
  const { ring, failure } = data;
  const tab = (page, name) =>
    h('a', { href: `#/${page}`, 'aria-current': route().page === page && 'page' }, name);
  const logo = h('svg', { viewBox: '0 0 16 16' },
    h('circle', { cx: 8, cy: 8, r: 6, 'stroke-width': 3.5, 'stroke-dasharray': '11 1.57' }));
  const paths = ['info', 'metrics', ring?.is_ring && 'ring', 'help'].filter(Boolean);
  return h('div', { id: 'console' },
    h('header', h('div.bar',
      h('a.brand', { href: '#/' }, logo, 'Dyno',
        ring?.cluster && ring.cluster !== 'dyno' && soft(ring.cluster)),
      h('nav', tab('', 'Overview'), tab('slow', 'Why is it slow?'), tab('events', 'Events')),
      ring?.is_ring && h('span.source', 'Seen from ',
        ring.has_left ? 'a node that has left' : node_link(ring.node(ring.self))))),
    h('div.failure', { role: 'alert' }, failure,
      failure && ring && ` What follows is from ${clock(ring.now_ms)}.`),
    h(`main.${failure ? 'stale' : ''}`, content),
    h('footer', paths.map(path => h('a', { href: url_of(path) }, `/${path}`))));
}

function draw() {
  const { ring, failure } = data;
  const is_ill = failure || (ring && troubles(ring).some(is_warning));
  document.title = `${is_ill ? '(!) ' : ''}${ring?.cluster ?? location.host} – Dyno`;
  patch(document.getElementById('console'), frame(ring && route().draw()));
}

async function ask(path, headers) {
  const answer = await fetch(url_of(`console/${path}`),
    { headers, signal: AbortSignal.timeout(5000) });
  if (!answer.ok) throw Object.assign(new Error(path), { status: answer.status });
  return answer.json();
}

// The header Authorization is left to a proxy that asks for a password of its own.
async function ask_diagnosis() {
  const ask_as = (who = 'None') => ask('diagnosis', { 'Dyno-Authorization': who });
  try {
    return await ask_as(view.authorization);
  } catch (error) {
    if (error.status !== 403 || !view.authorization) throw error;
    Object.assign(view, { authorization: undefined, is_refused: true });
    return ask_as();
  }
}

async function ask_all() {
  const { page, history: history_of } = route();
  const news = { ring: new Ring(await ask('overview')), failure: undefined };
  const history = history_of?.(news.ring);
  if (page === 'slow') news.diagnosis = await ask_diagnosis();
  if (history && !(data.history && Date.now() - data.history_ms < kHistoryPollMs)) {
    Object.assign(news, { history: await ask(history), history_ms: Date.now() });
  }
  return news;
}

// A later poll supersedes one that is under way. A page that nobody sees costs the ring nothing.
async function poll() {
  const number = ++polls;
  clearTimeout(poll_timer);
  const news = await ask_all().catch(error => ({ failure: error.status === 503
    ? 'This node is still reading its data from disk.'
    : `This node does not answer.${data.ring?.is_ring ? ' Open the console of another.' : ''}` }));
  if (number !== polls) return;
  if (!document.hidden) poll_timer = setTimeout(poll, kPollMs);
  Object.assign(data, news);
  draw();
}

const kActions = {
  show_all() { view.shows_all = true; },
  order(order) { view.order = order; },
  span(span_s) {
    view.span_s = Number(span_s);
    sessionStorage.setItem('span_s', span_s);
  },
  sign_out() {
    view.authorization = data.diagnosis = undefined;
    poll();
  },
};

addEventListener('click', event => {
  const button = event.target.closest('[data-action]');
  if (!button) return;
  kActions[button.dataset.action](button.value);
  draw();
});
addEventListener('submit', event => {
  event.preventDefault();
  const { user, password } = event.target.elements;
  const pair = new TextEncoder().encode(`${user.value}:${password.value}`);
  Object.assign(view, { authorization: `Basic ${btoa(String.fromCharCode(...pair))}`,
    is_refused: false });
  password.value = '';
  poll();
});

// A mouse points at a chart while it is over it. A finger does from one tap to the next, and moves
// the pointer by sliding sideways.
const kSlidePixels = 8;
let touch;

function place_in_plot(event) {
  const box = event.target.closest?.('.plot')?.getBoundingClientRect();
  return box && Math.max(0, Math.min(1, (event.clientX - box.left) / box.width));
}

function point_at(place) {
  if (place === view.pointed) return;
  view.pointed = place;
  draw();
}

addEventListener('pointerdown', event => { touch = { x: event.clientX, slides: false }; });
addEventListener('pointermove', event => {
  if (event.pointerType === 'mouse') return point_at(place_in_plot(event));
  if (!touch) return;
  touch.slides ||= Math.abs(event.clientX - touch.x) > kSlidePixels;
  if (touch.slides) point_at(place_in_plot(event));
});
addEventListener('pointerup', event => {
  if (event.pointerType !== 'mouse' && !touch?.slides) {
    point_at(view.pointed === undefined ? place_in_plot(event) : undefined);
  }
  touch = undefined;
});
document.documentElement.addEventListener('pointerleave', event => {
  if (event.pointerType === 'mouse') point_at(undefined);
});
addEventListener('hashchange', () => {
  data.history = view.shows_all = view.pointed = undefined;
  scrollTo(0, 0);
  draw();
  poll();
});
document.addEventListener('visibilitychange', () => document.hidden || poll());
draw();
poll();
