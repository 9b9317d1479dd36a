// The pages of `tern console`. All that is shown came from other processes, some of them on other machines: it
// becomes text, never HTML.
'use strict';

const kPeriodMs = 1000;
const kPatienceMs = 5000;
const kHistory = 300; // readings of a line: five minutes; a new one has room for a minute
const kNew = 60;
const kMuch = 64 * 1024; // bytes that wait, to be worth a word
const kMaxRows = 500; // of a table; the filter finds the others

const byId = (id) => document.getElementById(id);

// --- Building blocks

function element(tag, properties = {}, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children.filter((child) => child !== null && child !== undefined));
  return made;
}

const badge = (word, look) => element('span', { className: `badge ${look}` }, word);

/** Columns: {name, number, of: row => text or element}. */
function table(columns, rows) {
  const head = columns.map((c) => element('th', { className: c.number ? 'number' : '', scope: 'col' }, c.name));
  const cell = (column, row) => {
    const made = element('td', { className: column.number ? 'number' : (column.look ?? '') }, column.of(row));
    made.dataset.name = column.name;
    return made;
  };
  const shown = rows.slice(0, kMaxRows);
  const body = shown.map((row) => element('tr', {}, ...columns.map((column) => cell(column, row))));
  const parts = [element('table', {}, element('thead', {}, element('tr', {}, ...head)), element('tbody', {}, ...body))];
  if (rows.length > shown.length) {
    parts.push(element('p', { className: 'quiet' }, `and ${count(rows.length - shown.length)} more: filter them`));
  }
  return element('div', {}, ...parts);
}

const count = (value) => Number(value).toLocaleString('en-US', { maximumFractionDigits: 0 });

function bytes(value) {
  const units = ['B', 'kB', 'MB', 'GB', 'TB'];
  let size = Math.abs(value);
  let unit = 0;
  while (size >= 1000 && unit < units.length - 1) {
    size /= 1000;
    ++unit;
  }
  return `${value < 0 ? '-' : ''}${size.toFixed(unit > 0 && size < 100 ? 1 : 0)} ${units[unit]}`;
}

function duration(seconds) {
  const units = [[86400, 'day'], [3600, 'hour'], [60, 'minute'], [1, 'second']];
  const [length, name] = units.find(([each]) => seconds >= each) ?? units[3];
  const number = Math.round(seconds / length);
  return `${number} ${name}${number === 1 ? '' : 's'}`;
}

const time = (ms) => new Date(ms).toLocaleString();
const plural = (number, one, many = `${one}s`) => `${count(number)} ${number === 1 ? one : many}`;

// --- What changes: rates, from two readings, and their lines

const readings = new Map();

/** A second; null at the first reading, and when what is read has begun anew. */
function rate(key, value, timestampMs) {
  const known = readings.get(key) ?? { values: [] };
  readings.set(key, known);
  if (known.time !== timestampMs) {
    const elapsed = (timestampMs - known.time) / 1000;
    const isNext = known.time !== undefined && value >= known.value && elapsed > 0;
    known.rate = isNext ? (value - known.value) / elapsed : null;
    if (known.rate !== null) known.values = [...known.values, known.rate].slice(-kHistory);
    known.time = timestampMs;
    known.value = value;
  }
  return known.rate;
}

function line(key) {
  const values = readings.get(key)?.values ?? [];
  const svg = document.createElementNS('http://www.w3.org/2000/svg', 'svg');
  const width = Math.max(kNew, values.length);
  svg.setAttribute('viewBox', `0 0 ${width} 20`);
  svg.setAttribute('preserveAspectRatio', 'none');
  svg.setAttribute('aria-hidden', 'true');
  const highest = Math.max(1, ...values);
  const shape = document.createElementNS('http://www.w3.org/2000/svg', 'polyline');
  const place = (value, i) => `${width - values.length + i},${(19 - 18 * (value / highest)).toFixed(1)}`;
  shape.setAttribute('points', values.map(place).join(' '));
  svg.append(shape);
  return svg;
}

function figure(what, value, key) {
  return element('div', { className: 'card' }, element('span', { className: 'value' }, value),
    element('span', { className: 'what' }, what), key === undefined ? null : line(key));
}

/** What could not be read, of any of the documents. */
const failures = (documents) => documents.filter((document) => document.error)
  .map((document) => element('p', { className: 'card bad' }, `${document.directory}: ${document.error}`));

const perSecond = (value) => (value === null ? '–' : `${bytes(value)}/s`);

// --- The pages: what each asks for, and what it makes of that: an answer, and what stands below it

const kComponents = {
  MEDIA_DRIVER: 'media driver',
  ARCHIVE: 'archive',
  CONSENSUS_MODULE: 'consensus module',
  CONTAINER: 'service container',
  BACKUP: 'cluster backup',
};
const component = (name) => kComponents[name] ?? name;

function overview({ overview: node }) {
  const bad = node.findings.filter((finding) => finding.bad);
  const findings = node.findings.map((finding) => element('li', { className: 'card' },
    finding.bad ? badge('wrong', 'bad') : badge('notice', 'notice'),
    element('span', { className: 'text' }, finding.text),
    finding.command ? element('code', {}, finding.command) : null));
  return {
    answer: bad.length === 0 ? 'All is well.' : `${plural(bad.length, 'thing is', 'things are')} wrong.`,
    content: [
      element('ul', { className: 'findings' }, ...findings),
      element('h2', {}, 'What runs here'),
      table([
        { name: 'state', of: (c) => (c.healthy ? badge('healthy', 'good') : badge(c.alive ? 'not ready' : 'down', 'bad')) },
        { name: 'component', of: (c) => component(c.component) },
        { name: 'what it does', of: (c) => c.meaning },
        { name: 'directory', of: (c) => element('code', {}, c.directory) },
        { name: 'process', number: true, of: (c) => (c.pid > 0 ? String(c.pid) : '–') },
        { name: 'errors', number: true, of: (c) => count(c.errors) },
      ], node.components),
    ],
  };
}

function clusterAnswer(members) {
  // One that was killed seems to lead for two seconds more: the latest term counts.
  const [leader] = members.filter((member) => member.role === 'LEADER' && member.election === 'CLOSED')
    .sort((a, b) => b.leadership_term_id - a.leadership_term_id);
  if (members.length === 0) return 'No member of a cluster is here.';
  if (leader === undefined) {
    const busy = members.find((member) => member.alive);
    if (busy === undefined) return 'No member is alive here.';
    return members.some((member) => member.role === 'FOLLOWER' && member.election === 'CLOSED')
      ? 'Members here follow a leader on another machine.' : 'Nobody leads: an election is under way.';
  }
  const down = members.filter((member) => !member.alive).map((member) => member.member_id);
  const lack = down.length === 1 ? ` Member ${down[0]} is down.` : ` Members ${down.join(', ')} are down.`;
  return `Member ${leader.member_id} leads in term ${leader.leadership_term_id ?? '–'}.${down.length === 0 ? '' : lack}`;
}

function cluster({ members }) {
  const voting = members.filter((member) => member.component === 'CONSENSUS_MODULE');
  const highest = Math.max(0, ...members.map((member) => member.commit_position ?? 0));
  const state = (member) => {
    if (!member.alive) return badge('down', 'bad');
    if (member.election !== null && member.election !== 'CLOSED') return badge('election', 'notice');
    return badge((member.role ?? member.state ?? 'starting').toLowerCase(), 'good');
  };
  return {
    answer: clusterAnswer(voting),
    content: members.length === 0 ? [] : [...failures(members), table([
      { name: 'member', of: (m) => `${m.member_id}${m.component === 'BACKUP' ? ' (backup)' : ''}` },
      { name: 'role', of: state },
      { name: 'state', of: (m) => (m.state ?? '–').toLowerCase() },
      { name: 'election', of: (m) => (m.election ?? '–').toLowerCase().replaceAll('_', ' ') },
      { name: 'committed', number: true, of: (m) => (m.commit_position === null ? '–' : bytes(m.commit_position)) },
      { name: 'behind', number: true, of: (m) => (m.commit_position === null ? '–' : bytes(highest - m.commit_position)) },
      { name: 'clients', number: true, of: (m) => count(m.sessions) },
      { name: 'services', of: (m) => `${m.services.filter((s) => s.alive).length} of ${m.services.length} alive` },
      { name: 'a restart replays', number: true,
        of: (m) => (m.commit_position === null ? '–' : bytes(Math.max(0, m.commit_position - (m.snapshot_position ?? 0)))) },
      { name: 'directory', of: (m) => element('code', {}, m.directory) },
    ], members)],
  };
}

/** The ends of a stream are entries of their own, on one driver or on several. */
function joinStreams(drivers) {
  const streams = new Map();
  for (const driver of drivers) {
    for (const entry of driver.streams ?? []) {
      const key = `${entry.stream_id} ${entry.session_id}`;
      const stream = streams.get(key) ?? { id: entry.stream_id, session: entry.session_id, channels: new Set(), subscribers: [] };
      streams.set(key, stream);
      stream.channels.add(entry.channel);
      for (const party of ['publisher', 'sender', 'receiver']) stream[party] = entry[party] ?? stream[party];
      stream.subscribers.push(...entry.subscribers);
      stream.time = driver.timestamp_ms;
    }
  }
  return [...streams.values()].map(withGaps);
}

function withGaps(stream) {
  // A publisher's own position is read once a second, and may be behind those of the others.
  const received = stream.receiver?.high_water_mark;
  const sent = Math.max(stream.sender?.position ?? 0, received ?? 0);
  const head = Math.max(stream.publisher?.position ?? 0, sent);
  const slowest = stream.subscribers.length === 0 ? undefined : Math.min(...stream.subscribers.map((s) => s.position));
  const arrived = received ?? (stream.sender === undefined || stream.sender === null ? head : sent);
  const gaps = {
    sender: stream.sender ? head - sent : 0,
    network: received === undefined ? 0 : sent - received,
    subscriber: slowest === undefined ? 0 : Math.max(0, arrived - slowest),
  };
  const key = `stream ${stream.id} ${stream.session}`;
  return { ...stream, gaps, head, waiting: gaps.sender + gaps.network + gaps.subscriber, rate: rate(key, head, stream.time) };
}

const kWaits = { sender: 'wait to be sent', network: 'are on their way', subscriber: 'wait for a subscriber' };

function way(stream) {
  const whole = Math.max(stream.waiting, kMuch);
  const bar = element('div', { className: 'way' });
  for (const [name, length] of Object.entries(stream.gaps)) {
    const part = element('span', { className: name, title: `${bytes(length)} ${kWaits[name]}` });
    part.style.width = `${(100 * length) / whole}%`;
    bar.append(part);
  }
  return bar;
}

function longestWait(stream) {
  const [name, length] = Object.entries(stream.gaps).sort((a, b) => b[1] - a[1])[0];
  return length === 0 ? 'nobody' : `${bytes(length)} ${kWaits[name]}`;
}

/** What tells a stream's channels apart: where they go, and their names. All of them is for who points at it. */
function channelsOf(stream) {
  const brief = (channel) => {
    const [, media, parameters] = channel.match(/^([^?]*)\??(.*)$/s);
    const kept = parameters.split('|').filter((parameter) => /^(endpoint|control|alias)=/.test(parameter));
    return kept.length === 0 ? media : `${media}?${kept.join('|')}`;
  };
  const briefs = [...new Set([...stream.channels].map(brief))];
  const telling = briefs.filter((channel) => channel.includes('?'));
  return element('span', { title: [...stream.channels].join('\n') }, (telling.length > 0 ? telling : briefs).join('\n'));
}

let moving = new Set(); // streams that have moved since the page was opened

function streams({ backlog, streams: drivers }, matches) {
  const all = joinStreams(backlog);
  const key = (stream) => `${stream.id} ${stream.session}`;
  moving = new Set(all.filter((stream) => stream.rate > 0 || moving.has(key(stream))).map(key));
  // Rows do not change places for less.
  const much = (stream) => 2 * Math.floor(stream.waiting / kMuch) + moving.has(key(stream));
  all.sort((a, b) => much(b) - much(a) || a.id - b.id || a.session - b.session);
  const worst = all[0];
  const total = all.reduce((sum, stream) => sum + (stream.rate ?? 0), 0);
  let answer = all.length === 0 ? 'There are no streams.' : `Nobody waits: ${plural(all.length, 'stream')}, ${bytes(total)}/s in all.`;
  if (worst !== undefined && worst.waiting > kMuch) answer = `On stream ${worst.id}, ${longestWait(worst)}.`;
  return {
    answer,
    content: [table([
      { name: 'stream', number: true, of: (s) => String(s.id) },
      { name: 'session', number: true, of: (s) => String(s.session) },
      { name: 'channel', of: channelsOf, look: 'text' },
      { name: 'rate', number: true, of: (s) => perSecond(s.rate) },
      { name: 'position', number: true, of: (s) => count(s.head) },
      { name: 'who waits', of: longestWait },
      { name: 'publisher to subscribers', of: way },
    ], all.filter((s) => matches(`${s.id} ${s.session} ${[...s.channels].join(' ')}`))),
    ...drivers.flatMap((driver) => driver.silent_channels ?? []).filter(matches)
      .map((channel) => element('p', { className: 'quiet' }, `Who listens on ${channel} hears nobody.`))],
  };
}

function archive({ archives }, matches) {
  const writing = archives.reduce((sum, each) => sum + (each.recording_sessions ?? 0), 0);
  const content = failures(archives);
  let answer = archives.length === 0 ? 'No archive is here.' : `${plural(writing, 'stream is', 'streams are')} being recorded.`;
  for (const each of archives) {
    const key = `archive ${each.directory}`;
    const written = each.recordings.reduce((sum, r) => sum + (r.active ? r.position - r.start_position : 0), 0);
    const speed = rate(key, written, each.timestamp_ms);
    if (!each.alive) answer = 'An archive is down.';
    content.push(
      element('h2', {}, `Archive ${each.archive_id} in ${each.directory}`),
      element('div', { className: 'figures' },
        figure('recorded', perSecond(speed), key),
        figure('free on its disk', bytes(each.free_bytes)),
        figure('until the disk is full, at this rate', speed > 0 ? duration(each.free_bytes / speed) : '–'),
        figure('replays', count(each.replay_sessions ?? 0)),
        figure('clients', count(each.control_sessions ?? 0))),
      element('h2', {}, each.recording_count > each.recordings.length
        ? `The newest ${count(each.recordings.length)} of ${count(each.recording_count)} recordings`
        : plural(each.recording_count, 'recording')),
      table([
        { name: 'recording', number: true, of: (r) => String(r.recording_id) },
        { name: 'state', of: (r) => (r.active ? badge('recording', 'good') : badge('stopped', '')) },
        { name: 'stream', number: true, of: (r) => String(r.stream_id) },
        { name: 'channel', of: (r) => r.channel },
        { name: 'length', number: true, of: (r) => (r.position === null ? 'not known' : bytes(r.position - r.start_position)) },
        { name: 'since', of: (r) => time(r.start_timestamp_ms) },
      ], each.recordings.filter((r) => matches(`${r.recording_id} ${r.stream_id} ${r.channel}`))));
  }
  return { answer, content };
}

function driver({ counters }, matches) {
  const content = [];
  const alive = counters.filter((each) => each.driver === 'active');
  let sent = 0;
  let received = 0;
  for (const each of counters) {
    content.push(element('h2', {}, `Driver in ${each.directory}`));
    if (each.driver !== 'active') {
      content.push(element('p', {}, each.error ?? 'No driver is alive here: this is what it left.'));
    }
    const rows = (each.counters ?? []).map((counter) => {
      const key = `${each.directory} ${each.pid} ${counter.id} ${counter.registration_id}`;
      return { ...counter, key, rate: rate(key, counter.value, each.timestamp_ms) };
    });
    const own = (label) => rows.find((row) => row.type === 0 && row.label.startsWith(label));
    sent += own('Bytes sent')?.rate ?? 0;
    received += own('Bytes received')?.rate ?? 0;
    const shown = [['sent', 'Bytes sent'], ['received', 'Bytes received']].map(([what, label]) =>
      own(label) && figure(what, perSecond(own(label).rate), own(label).key));
    const totals = [['errors', 'Errors'], ['losses asked for again', 'NAKs sent'], ['clients that died', 'Client liveness timeouts']]
      .map(([what, label]) => own(label) && figure(what, count(own(label).value)));
    content.push(element('div', { className: 'figures' }, ...shown, ...totals), element('h2', {}, 'Counters'), table([
      { name: 'counter', of: (c) => c.label },
      { name: 'a second', number: true, of: (c) => (c.rate ? count(c.rate) : '') },
      { name: 'value', number: true, of: (c) => count(c.value) },
    ], rows.filter((row) => matches(row.label))));
  }
  const answer = alive.length === 0 ? 'No driver is alive here.' : `${bytes(sent)}/s are sent, and ${bytes(received)}/s received.`;
  return { answer, content };
}

function errors({ errors: { logs } }, matches) {
  const all = logs.flatMap((log) => log.errors.map((error) => ({ ...error, component: log.component, log: log.log })))
    .sort((a, b) => b.last_timestamp_ms - a.last_timestamp_ms);
  const age = all.length === 0 ? 0 : (Date.now() - all[0].last_timestamp_ms) / 1000;
  return {
    answer: all.length === 0 ? 'No errors are logged.' : `The last error was ${duration(Math.max(0, age))} ago.`,
    content: all.length === 0 ? [] : [table([
      { name: 'last seen', of: (e) => time(e.last_timestamp_ms) },
      { name: 'times', number: true, of: (e) => count(e.count) },
      { name: 'component', of: (e) => component(e.component) },
      { name: 'error', of: (e) => e.text, look: 'text' },
    ], all.filter((e) => matches(`${e.component} ${e.text} ${e.log}`)))],
  };
}

const kPages = {
  overview: { needs: [], make: overview },
  cluster: { needs: ['members'], make: cluster },
  streams: { needs: ['backlog', 'streams'], make: streams, hasFilter: true },
  archive: { needs: ['archives'], make: archive, hasFilter: true },
  driver: { needs: ['counters'], make: driver, hasFilter: true },
  errors: { needs: ['errors'], make: errors, hasFilter: true },
};

// --- Nodes of other machines, which the server asks for

let peers = null; // HOST:PORT of each

/** As one document, whose directories tell the machine. Of a peer: {host, document}, null until it was asked, or {host, error}. */
function merge(name, own, others) {
  const told = others.filter((peer) => peer.document);
  const at = (peer) => (each) => ({ ...each, directory: `${peer.host}: ${each.directory}` });
  if (name === 'errors') {
    const log = (peer) => (each) => ({ ...each, log: `${peer.host}: ${each.log}`, component: `${component(each.component)} of ${peer.host}` });
    return { logs: [...own.logs, ...told.flatMap((peer) => peer.document.logs.map(log(peer)))] };
  }
  if (name !== 'overview') return [...own, ...told.flatMap((peer) => peer.document.map(at(peer)))];
  const findings = [...own.findings,
    ...others.filter((peer) => peer.error).map((peer) => ({ bad: true, text: `The console of ${peer.host} does not answer: ${peer.error}`, command: '' })),
    ...told.flatMap((peer) => peer.document.findings.map((each) => ({ ...each, text: `${peer.host}: ${each.text}` })))];
  return {
    ...own,
    host: [own.host, ...others.map((peer) => peer.document?.host ?? peer.host)].join(', '),
    healthy: findings.every((finding) => !finding.bad),
    findings: findings.sort((a, b) => b.bad - a.bad),
    components: [...own.components, ...told.flatMap((peer) => peer.document.components.map(at(peer)))],
  };
}

async function loadAll(name) {
  const ask = (host, i) => load(`peers/${i}/${name}`)
    .then((document) => ({ host, document }), (error) => ({ host, error: error.message }));
  const [own, ...others] = await Promise.all([load(name), ...peers.map(ask)]);
  return merge(name, own, others);
}

// --- The loop: once a second, unless nobody looks

const pageName = () => (Object.hasOwn(kPages, location.hash.slice(1)) ? location.hash.slice(1) : 'overview');

async function load(name) {
  const response = await fetch(`api/v1/${name}`, { signal: AbortSignal.timeout(kPatienceMs) });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

function showState(node) {
  byId('host').textContent = `${node.host}, Aeron ${node.version}`;
  const state = byId('state');
  state.textContent = node.healthy ? 'healthy' : 'needs attention';
  state.className = `badge ${node.healthy ? 'good' : 'bad'}`;
  document.title = `${node.healthy ? '' : '! '}${node.host} – tern console`;
}

let lastAnswer = null;
let turn = 0;
let isAsking = false;

async function update() {
  const mine = ++turn; // a later one, of another page, takes over
  isAsking = true;
  const name = pageName();
  const page = kPages[name];
  try {
    const names = ['overview', ...page.needs];
    peers ??= await load('peers');
    const documents = await Promise.all(names.map(loadAll));
    if (mine !== turn) return;
    const words = byId('filter').value.toLowerCase().split(/\s+/);
    const matches = (text) => words.every((word) => text.toLowerCase().includes(word));
    const shown = page.make(Object.fromEntries(names.map((each, i) => [each, documents[i]])), matches);
    showState(documents[0]);
    byId('answer').textContent = shown.answer;
    if (getSelection().isCollapsed) byId('content').replaceChildren(...shown.content); // else somebody copies
    lastAnswer = new Date();
    document.body.classList.remove('stale');
    byId('offline').hidden = true;
  } catch (error) {
    if (mine !== turn) return;
    const since = lastAnswer === null ? '' : ` What you see is of ${lastAnswer.toLocaleTimeString()}.`;
    byId('offline').textContent = `This console does not answer: ${error.message}.${since}`;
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
