// Loads the console's documents and shows the selected page.
'use strict';

const kPeriodMs = 1000;
const kTimeoutMs = 5000;

const byId = (id) => document.getElementById(id);

const kPages = {
  overview: { needs: [], make: overviewPage },
  cluster: { needs: ['members'], make: clusterPage },
  streams: { needs: ['backlog', 'streams'], make: streamsPage, hasFilter: true },
  archive: { needs: ['archives'], make: archivePage, hasFilter: true },
  driver: { needs: ['counters'], make: driverPage, hasFilter: true },
  errors: { needs: ['errors'], make: errorsPage, hasFilter: true },
};

// --- Nodes on other machines, whose documents the server fetches

let peers = null; // HOST:PORT of each

/** Appends the peers' entries to this console's document, and marks each with its peer. */
function merge(name, own, others) {
  const entries = (listOf) => [...listOf(own),
    ...others.flatMap(({ peer, document }) => listOf(document).map((entry) => ({ ...entry, peer })))];
  if (name === 'errors') return { logs: entries((document) => document.logs) };
  if (name !== 'overview') return entries((document) => document);
  const hosts = new Set([own.host, ...others.map(({ document }) => document.host)]);
  return { ...own, host: [...hosts].join(', '), components: entries((document) => document.components) };
}

/** A peer that does not respond is left out here. The status document, which covers all peers, reports it. */
async function loadAll(name) {
  if (name === 'status') return load(name);
  const ask = (peer, i) => load(`peers/${i}/${name}`).then((document) => ({ peer, document }), () => ({}));
  const [own, ...others] = await Promise.all([load(name), ...peers.map(ask)]);
  return merge(name, own, others.filter(({ document }) => document));
}

/** A member that has been removed is meant to be down, so only its errors are still shown. */
function withoutRemoved(documents) {
  const isCurrent = (entry) => !documents.status.removed_members
    .some((removed) => removed.cluster_id === entry.cluster_id && removed.member_id === entry.member_id);
  const lists = Object.entries(documents).filter(([, each]) => Array.isArray(each));
  return {
    ...documents,
    ...Object.fromEntries(lists.map(([name, list]) => [name, list.filter(isCurrent)])),
    overview: { ...documents.overview, components: documents.overview.components.filter(isCurrent) },
  };
}

// --- The reader's choices. They are in the address, as in #archive?filter=stopped&sort=Length, and so in the history.

function readChoices() {
  const [, name, query] = location.hash.match(/^#?([^?]*)(.*)$/s);
  const page = Object.hasOwn(kPages, name) ? name : 'overview';
  const parameters = new URLSearchParams(query);
  const filter = kPages[page].hasFilter ? parameters.get('filter') : null;
  return { page, filter: filter ?? '', sort: parameters.get('sort') ?? '', isDescending: parameters.has('descending') };
}

function addressOf({ page, filter, sort, isDescending }) {
  const parameters = Object.entries({ filter, sort, descending: isDescending && 'yes' }).filter(([, value]) => value);
  return parameters.length === 0 ? `#${page}` : `#${page}?${new URLSearchParams(parameters)}`;
}

let choices = readChoices();

function choose(changes) {
  choices = { ...choices, ...changes };
  history.replaceState(null, '', addressOf(choices));
  draw();
}

// --- Drawing

let documents = null; // from the last successful update
let loadedAt = null;
let failure = null; // why the last update has failed

function drawHeader() {
  let [word, look] = failure ? ['stale', 'bad'] : ['connecting', ''];
  if (documents && !failure) {
    const { status } = documents;
    [word, look] = [status.healthy ? 'healthy' : 'needs attention', lookOf(status)];
    if (status.clusters.some((cluster) => cluster.serving === false)) word = 'not serving';
  }
  const host = documents?.overview.host ?? location.host;
  patchText(byId('host'), host);
  if (documents) byId('host').title = `Compatible with Aeron ${documents.overview.version}`;
  patchText(byId('state'), word);
  byId('state').className = `badge ${look}`;
  document.title = `${word === 'healthy' ? '' : `(${word}) `}${host} – tern console`;
  const since = loadedAt === null ? '' : ` The page shows the state at ${loadedAt.toLocaleTimeString()}.`;
  patchText(byId('offline'), failure ? `The console is not responding: ${failure.message}.${since}` : '');
  byId('offline').hidden = !failure;
  document.body.classList.toggle('stale', Boolean(failure));
}

function drawTabs() {
  for (const link of document.querySelectorAll('nav a')) {
    const isCurrent = link.hash.split('?')[0] === `#${choices.page}`;
    link.ariaCurrent = isCurrent ? 'page' : null;
    if (isCurrent) link.href = addressOf(choices); // After a visit to another page, the tab leads back to these choices.
  }
  byId('search').hidden = !kPages[choices.page].hasFilter;
  if (byId('filter').value !== choices.filter) byId('filter').value = choices.filter;
}

function draw() {
  drawHeader();
  drawTabs();
  const page = kPages[choices.page];
  const view = documents && page.needs.every((name) => name in documents)
    ? page.make(documents, choices)
    : { answer: failure ? 'This page has no data.' : 'Loading…', content: [] };
  patchChildren(byId('answer'), [element('h1', { className: view.look ? `verdict ${view.look}` : '' }, view.answer)]);
  patchChildren(byId('content'), [keyed(choices.page, element('div', {}, ...view.content))]);
}

// --- Updating, once a second

async function load(name) {
  const response = await fetch(`api/v1/${name}`, { signal: AbortSignal.timeout(kTimeoutMs) });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

let turn = 0;
let isAsking = false;

async function update() {
  const mine = ++turn; // a later update supersedes this one
  isAsking = true;
  try {
    // A hidden page needs only what its title shows.
    const names = ['overview', 'status', ...(document.hidden ? [] : kPages[choices.page].needs)];
    peers ??= await load('peers');
    const loaded = await Promise.all(names.map(loadAll));
    if (mine !== turn) return;
    documents = withoutRemoved({ ...(document.hidden ? documents : {}), ...Object.fromEntries(names.map((name, i) => [name, loaded[i]])) });
    loadedAt = new Date();
    failure = null;
  } catch (error) {
    if (mine !== turn) return;
    failure = error;
    peers = null; // The console may come back with other peers.
  }
  isAsking = false;
  forgetOldReadings();
  draw();
}

addEventListener('hashchange', () => {
  choices = readChoices();
  draw();
  update();
});
document.addEventListener('visibilitychange', () => document.hidden || update());
byId('filter').addEventListener('input', ({ target }) => choose({ filter: target.value }));
byId('content').addEventListener('click', ({ target }) => {
  const sort = target.closest('th')?.querySelector('button').value;
  if (sort) choose({ sort, isDescending: sort === choices.sort && !choices.isDescending });
});
setInterval(() => isAsking || update(), kPeriodMs);
draw();
update();
