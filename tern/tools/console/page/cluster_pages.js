// The Overview and Cluster pages. The server decides what is wrong and why (the `status` document); this file only
// lays it out. Each page returns {answer, look, content}: a headline, its colour, and the elements below it.
'use strict';

const kConditions = {
  up: ['up', 'good'],
  not_ready: ['not ready', 'notice'],
  recovering: ['recovering', 'notice'],
  cut_off: ['cut off', 'bad'],
  down: ['down', 'bad'],
  in_contact: ['responding', ''],
  no_contact: ['unreachable', 'bad'],
  unknown: ['unknown', ''],
};

function lookOf(status) {
  if (status.clusters.some((cluster) => cluster.serving === false)) return 'bad';
  if (status.healthy) return 'good';
  return status.clusters.length === 0 ? 'bad' : 'notice';
}

const headlines = (status) => status.clusters.map((cluster) => cluster.headline).join(' ');

const explanation = (cluster) => element('div', { className: 'explanation' },
  cluster.explanation ? element('p', {}, cluster.explanation) : null,
  cluster.advice ? element('p', {}, element('strong', {}, 'What to do: '), cluster.advice) : null);

const commandOf = (finding) => (finding.command ? element('code', {}, finding.command) : null);

function symptomList(cause) {
  const items = cause.symptoms.map((each) => element('li', {}, element('span', { className: 'text' }, each.text), commandOf(each)));
  return element('details', {}, element('summary', {}, plural(items.length, cause.bad ? 'symptom' : 'detail')), element('ul', {}, ...items));
}

function causeCard(cause) {
  return keyed(cause.text, element('li', { className: 'card' },
    cause.bad ? badge('problem', 'bad') : badge('notice', ''),
    element('span', { className: 'text' }, cause.advice ? element('strong', {}, cause.text) : cause.text, ` ${cause.advice}`),
    commandOf(cause),
    cause.symptoms.length > 0 ? symptomList(cause) : null));
}

function componentTable(components, choices) {
  const state = (c) => {
    if (c.healthy) return badge('healthy', 'good');
    return c.alive ? badge('not ready', 'notice') : badge('down', 'bad');
  };
  const hasMembers = components.some(memberName);
  return table([
    ...(hasMembers ? [{ name: 'Belongs to', of: (c) => memberName(c) || kUnknown, look: 'short' }] : []),
    { name: 'Component', of: (c) => component(c.component), look: 'short' },
    { name: 'Health', of: state },
    { name: 'Details', of: (c) => c.meaning },
    { name: 'Directory', of: (c) => element('code', {}, placeOf(c)), look: 'path' },
    { name: 'PID', number: true, of: (c) => (c.pid > 0 ? String(c.pid) : kUnknown) },
    measured('Errors', (c) => c.errors, count),
  ], [...components].sort((a, b) => kTextOrder.compare(memberName(a), memberName(b))), (c) => `${placeOf(c)} ${c.component}`, choices);
}

function overviewPage({ status, overview }, choices) {
  const problems = status.causes.filter((cause) => cause.bad).length;
  const withoutCluster = problems === 0 ? 'There are no problems.' : `There ${problems === 1 ? 'is' : 'are'} ${plural(problems, 'problem')}.`;
  return {
    answer: headlines(status) || withoutCluster,
    look: lookOf(status),
    content: [
      ...status.clusters.map(explanation),
      element('ul', { className: 'findings' }, ...status.causes.map(causeCard)),
      element('h2', {}, 'Components'),
      componentTable(overview.components, choices),
    ],
  };
}

/** The disk that will be full first or, if none is filling, the one with the least space. */
function diskFigure(components) {
  const [disk] = components.filter((c) => isKnown(c.free_bytes))
    .sort((a, b) => (a.seconds_until_full ?? Infinity) - (b.seconds_until_full ?? Infinity) || a.free_bytes - b.free_bytes);
  return disk && figure('Time until a disk is full', timeUntilFull(disk), note(`${bytes(disk.free_bytes)} free on ${memberName(disk)}`));
}

function clusterFigures(cluster, members, components) {
  const latest = cluster.history.at(-1) ?? {};
  const card = (what, field, format, whyMissing, remark) => figure(what,
    isKnown(latest[field]) ? format(latest[field]) : quiet(whyMissing),
    graph(cluster.history.map((sample) => [sample.timestamp_ms, sample[field]]), format),
    remark ? note(remark) : null);
  const running = members.filter((member) => member.alive);
  const leader = running.find((member) => member.member_id === cluster.leader_member_id);
  const withoutLeader = cluster.serving === false ? 'no leader' : 'unknown';
  const whyNoRate = (reporters, field) => (reporters.some((member) => isKnown(member[field])) ? 'measuring' : 'not reported');
  const requests = (value) => (value > 0 && value < 10 ? value.toFixed(1) : count(value));
  const latencyCard = (what, kind, isIdle) => card(what, `${kind}_latency_us`, latency, isIdle ? 'idle' : 'unknown',
    isKnown(latest[`${kind}_p99_bound_ms`]) && `Mean; 99% within ${count(latest[`${kind}_p99_bound_ms`])} ms`);
  const isPartial = cluster.members.some((member) => member.condition === 'in_contact');
  const noSnapshot = members.length === 0 || members.some((member) => isKnown(member.snapshot_position)) ? 'unknown' : 'no snapshot yet';
  const hasStore = running.some((member) => isKnown(member.store_bytes));
  return element('div', { className: 'figures in-fours' },
    card('Commands per second', 'commands_per_second', requests, leader ? whyNoRate([leader], 'commands') : withoutLeader),
    latencyCard('Command latency', 'command', latest.commands_per_second === 0),
    card('Queries per second', 'queries_per_second', requests, whyNoRate(running, 'query_latency'), isPartial && 'On the observed members only'),
    latencyCard('Query latency', 'query', latest.queries_per_second === 0),
    card('Size of the state', 'state_bytes', bytes, noSnapshot, !hasStore && isKnown(latest.state_bytes) && 'At the last snapshot'),
    card('Age of the last snapshot', 'snapshot_age_ms', (ms) => duration(ms / 1000), noSnapshot),
    card('Commit lag', 'commit_lag_bytes', bytes, leader ? 'not reported' : withoutLeader),
    diskFigure(components));
}

/** Each row is an entry of a cluster's roster. Its `live` field is the member's own document while it is running. */
function memberTable(cluster, rows, choices) {
  const words = (name) => name.toLowerCase().replaceAll('_', ' ');
  const text = (name, of) => ({ name, look: 'short', of: (row) => (row.live ? of(row.live) : kUnknown) });
  const amount = (name, measure, format) => measured(name, (row) => row.live && measure(row.live), format);
  const replayed = (m) => (isKnown(m.commit_position) ? Math.max(0, m.commit_position - (m.snapshot_position ?? 0)) : null);
  const isElecting = (m) => isKnown(m.election) && m.election !== 'CLOSED';
  // The leader's row repeats the figure above it, which was sampled at a slightly different time.
  const lag = (m) => (m.member_id === cluster.leader_member_id ? cluster.history.at(-1)?.commit_lag_bytes : m.commit_lag_bytes);
  const nameOf = (row) => String(row.member_id ?? row.endpoint ?? 'unidentified');
  return table([
    { name: 'Member', of: nameOf, look: 'short' },
    { name: 'Health', of: (row) => badge(...kConditions[row.condition]) },
    text('Role', (m) => (isElecting(m) ? 'in election' : shown(m.role, words))),
    text('State', (m) => shown(isElecting(m) ? m.election : m.state, words)),
    amount('Term', (m) => m.leadership_term_id, count),
    amount('Committed', (m) => m.commit_position, bytes),
    amount('Lag', (m) => (isElecting(m) ? null : lag(m)), bytes),
    amount('Since snapshot', replayed, bytes),
    amount('Clients', (m) => m.sessions, count),
    text('Services', (m) => `${m.services.filter((s) => s.alive).length} of ${m.services.length} up`),
    { name: 'Directory', of: (row) => (row.directory ? element('code', {}, placeOf(row)) : 'not observed'), look: 'path' },
  ], rows, nameOf, choices);
}

function clusterSection(cluster, { status, members: allMembers, overview }, choices) {
  const isOwn = (each) => each.cluster_id === cluster.cluster_id;
  const members = allMembers.filter((member) => member.component === 'CONSENSUS_MODULE' && isOwn(member));
  const rows = cluster.members.map((entry) => ({ ...entry, live: members.find((member) => member.alive && placeOf(member) === placeOf(entry)) }));
  return keyed(cluster.cluster_id, element('section', {},
    status.clusters.length > 1 ? element('h2', {}, `Cluster ${cluster.cluster_id}`) : null,
    explanation(cluster),
    clusterFigures(cluster, members, overview.components.filter(isOwn)),
    element('h2', {}, 'Members'),
    memberTable(cluster, rows, choices)));
}

function backupSection(backups, choices) {
  if (backups.length === 0) return [];
  return [element('h2', {}, 'Backups'), table([
    { name: 'Cluster', of: (b) => String(b.cluster_id) },
    { name: 'Health', of: (b) => badge(...kConditions[b.alive ? 'up' : 'down']) },
    { name: 'Last snapshot', measure: (b) => b.snapshot_timestamp_ms, of: (b) => shown(b.snapshot_timestamp_ms, time) },
    { name: 'Directory', of: (b) => element('code', {}, placeOf(b)) },
  ], backups, placeOf, choices)];
}

function clusterPage(documents, choices) {
  const { status, members } = documents;
  return {
    answer: headlines(status) || 'This console observes no cluster member.',
    look: status.clusters.length === 0 ? '' : lookOf(status),
    content: [
      ...failures(members),
      ...status.clusters.map((cluster) => clusterSection(cluster, documents, choices)),
      ...backupSection(members.filter((member) => member.component !== 'CONSENSUS_MODULE'), choices),
    ],
  };
}
