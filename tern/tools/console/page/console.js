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

// --- Refreshing, once a second while the page is visible

const pageName = () => (Object.hasOwn(kPages, location.hash.slice(1)) ? location.hash.slice(1) : 'overview');

async function load(name) {
  const response = await fetch(`api/v1/${name}`, { signal: AbortSignal.timeout(kTimeoutMs) });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

function showState({ overview, status }) {
  byId('host').textContent = overview.host;
  byId('host').title = `Compatible with Aeron ${overview.version}`;
  let word = status.healthy ? 'healthy' : 'needs attention';
  if (status.clusters.some((cluster) => cluster.serving === false)) word = 'not serving';
  byId('state').textContent = word;
  byId('state').className = `badge ${lookOf(status)}`;
  document.title = `${status.healthy ? '' : '! '}${overview.host} – tern console`;
}

let lastAnswer = null;
let turn = 0;
let isAsking = false;

async function update() {
  const mine = ++turn; // a later update supersedes this one
  isAsking = true;
  const name = pageName();
  const page = kPages[name];
  try {
    const names = ['overview', 'status', ...page.needs];
    peers ??= await load('peers');
    const documents = await Promise.all(names.map(loadAll));
    if (mine !== turn) return;
    const words = byId('filter').value.toLowerCase().split(/\s+/);
    const matches = (text) => words.every((word) => text.toLowerCase().includes(word));
    const byName = Object.fromEntries(names.map((each, i) => [each, documents[i]]));
    const view = page.make(byName, matches);
    forgetOldReadings();
    showState(byName);
    byId('answer').textContent = view.answer;
    byId('answer').className = view.look ? `verdict ${view.look}` : '';
    if (getSelection().isCollapsed) byId('content').replaceChildren(...view.content); // keeps a selection for copying
    lastAnswer = new Date();
    document.body.classList.remove('stale');
    byId('offline').hidden = true;
  } catch (error) {
    if (mine !== turn) return;
    const since = lastAnswer === null ? '' : ` The page shows the state at ${lastAnswer.toLocaleTimeString()}.`;
    byId('offline').textContent = `The console is not responding: ${error.message}.${since}`;
    byId('offline').hidden = false;
    document.body.classList.add('stale');
  } finally {
    if (mine === turn) isAsking = false;
  }
}

function turnTo() {
  const name = pageName();
  for (const link of document.querySelectorAll('nav a')) {
    if (link.hash === `#${name}`) link.setAttribute('aria-current', 'page');
    else link.removeAttribute('aria-current');
  }
  byId('search').hidden = !kPages[name].hasFilter;
  byId('filter').value = '';
  update();
}

addEventListener('hashchange', turnTo);
document.addEventListener('visibilitychange', () => document.hidden || update());
byId('filter').addEventListener('input', update);
setInterval(() => document.hidden || isAsking || update(), kPeriodMs);
turnTo();
