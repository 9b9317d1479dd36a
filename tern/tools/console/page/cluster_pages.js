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

const openCauses = new Set(); // The page is rebuilt every second, so it remembers which lists the reader opened.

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
  const summary = element('summary', {}, plural(items.length, cause.bad ? 'symptom' : 'detail'));
  summary.addEventListener('click', () => openCauses.delete(cause.text) || openCauses.add(cause.text));
  return element('details', { open: openCauses.has(cause.text) }, summary, element('ul', {}, ...items));
}

function causeCard(cause) {
  return element('li', { className: 'card' },
    cause.bad ? badge('problem', 'bad') : badge('notice', ''),
    element('span', { className: 'text' }, cause.advice ? element('strong', {}, cause.text) : cause.text, ` ${cause.advice}`),
    commandOf(cause),
    cause.symptoms.length > 0 ? symptomList(cause) : null);
}

function componentTable(components) {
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
    { name: 'Errors', number: true, of: (c) => count(c.errors) },
  ], [...components].sort((a, b) => memberName(a).localeCompare(memberName(b), 'en', { numeric: true })));
}

function overviewPage({ status, overview }) {
  const problems = status.causes.filter((cause) => cause.bad).length;
  const withoutCluster = problems === 0 ? 'All components are healthy.' : `There ${problems === 1 ? 'is' : 'are'} ${plural(problems, 'problem')}.`;
  return {
    answer: headlines(status) || withoutCluster,
    look: lookOf(status),
    content: [
      ...status.clusters.map(explanation),
      element('ul', { className: 'findings' }, ...status.causes.map(causeCard)),
      element('h2', {}, 'Components'),
      componentTable(overview.components),
    ],
  };
}

function clusterFigures(cluster, members) {
  const latest = cluster.history.at(-1) ?? {};
  const card = (what, field, format, whyMissing) => figure(what,
    isKnown(latest[field]) ? format(latest[field]) : element('span', { className: 'quiet' }, whyMissing),
    graph(cluster.history.map((sample) => [sample.timestamp_ms, sample[field]]), format));
  const leader = members.find((member) => member.member_id === cluster.leader_member_id);
  const withoutLeader = cluster.serving === false ? 'no leader' : 'unknown';
  let noCommands = withoutLeader;
  if (leader) noCommands = isKnown(leader.commands) ? 'measuring' : 'not reported';
  const hasSnapshot = members.some((member) => isKnown(member.snapshot_position));
  const commands = (value) => (value > 0 && value < 10 ? value.toFixed(1) : count(value));
  return element('div', { className: 'figures' },
    card('Commands per second', 'commands_per_second', commands, noCommands),
    card('Commit lag', 'commit_lag_bytes', bytes, leader ? 'not reported' : withoutLeader),
    card('Age of the last snapshot', 'snapshot_age_ms', (ms) => duration(ms / 1000), hasSnapshot || members.length === 0 ? 'unknown' : 'no snapshot yet'));
}

/** Each row is an entry of a cluster's roster. Its `live` field is the member's own document while it is running. */
function memberTable(cluster, rows) {
  const words = (name) => name.toLowerCase().replaceAll('_', ' ');
  const column = (name, of, number = true) => ({ name, number, look: 'short', of: (row) => (row.live ? of(row.live) : kUnknown) });
  const replayed = (m) => shown(m.commit_position, (position) => bytes(Math.max(0, position - (m.snapshot_position ?? 0))));
  const isElecting = (m) => isKnown(m.election) && m.election !== 'CLOSED';
  // The leader's row repeats the figure above it, which was sampled at a slightly different time.
  const lag = (m) => (m.member_id === cluster.leader_member_id ? cluster.history.at(-1)?.commit_lag_bytes : m.commit_lag_bytes);
  return table([
    { name: 'Member', of: (row) => String(row.member_id ?? row.endpoint ?? 'unidentified'), look: 'short' },
    { name: 'Health', of: (row) => badge(...kConditions[row.condition]) },
    column('Role', (m) => (isElecting(m) ? 'in election' : shown(m.role, words)), false),
    column('State', (m) => shown(isElecting(m) ? m.election : m.state, words), false),
    column('Term', (m) => shown(m.leadership_term_id, count)),
    column('Committed', (m) => shown(m.commit_position, bytes)),
    column('Lag', (m) => (isElecting(m) ? kUnknown : shown(lag(m), bytes))),
    column('Since snapshot', replayed),
    column('Clients', (m) => count(m.sessions)),
    column('Services', (m) => `${m.services.filter((s) => s.alive).length} of ${m.services.length} up`, false),
    { name: 'Directory', of: (row) => (row.directory ? element('code', {}, placeOf(row)) : 'not observed'), look: 'path' },
  ], rows);
}

function clusterSection(cluster, allMembers, hasHeading) {
  const members = allMembers.filter((member) => member.component === 'CONSENSUS_MODULE' && member.cluster_id === cluster.cluster_id);
  const rows = cluster.members.map((entry) => ({ ...entry, live: members.find((member) => member.alive && placeOf(member) === placeOf(entry)) }));
  return [hasHeading ? element('h2', {}, `Cluster ${cluster.cluster_id}`) : '', explanation(cluster),
    clusterFigures(cluster, members), element('h2', {}, 'Members'), memberTable(cluster, rows)];
}

function backupSection(backups) {
  if (backups.length === 0) return [];
  return [element('h2', {}, 'Backups'), table([
    { name: 'Cluster', of: (b) => String(b.cluster_id) },
    { name: 'Health', of: (b) => badge(...kConditions[b.alive ? 'up' : 'down']) },
    { name: 'Last snapshot', of: (b) => shown(b.snapshot_timestamp_ms, time) },
    { name: 'Directory', of: (b) => element('code', {}, placeOf(b)) },
  ], backups)];
}

function clusterPage({ status, members }) {
  return {
    answer: headlines(status) || 'This console observes no cluster member.',
    look: status.clusters.length === 0 ? '' : lookOf(status),
    content: [
      ...failures(members),
      ...status.clusters.flatMap((cluster) => clusterSection(cluster, members, status.clusters.length > 1)),
      ...backupSection(members.filter((member) => member.component !== 'CONSENSUS_MODULE')),
    ],
  };
}
