// The Streams, Archive, Driver and Errors pages. Each returns {answer, content}: a headline and the elements below it.
'use strict';

const kLargeBacklog = 64 * 1024; // bytes

const ownerOf = (each) => `${memberName(each) ? `of ${memberName(each)} ` : ''}in ${placeOf(each)}`;

/** Joins the two ends of each stream, which are separate entries on one driver or on several. */
function joinStreams(drivers) {
  const streams = new Map();
  for (const driver of drivers) {
    for (const entry of driver.streams ?? []) {
      const key = `${entry.stream_id} ${entry.session_id}`;
      const stream = streams.get(key) ?? { id: entry.stream_id, session: entry.session_id, channels: new Set(), subscribers: [] };
      streams.set(key, stream);
      stream.channels.add(entry.channel);
      // The publisher's channel has the alias, which identifies the purpose most reliably.
      if (entry.purpose && (entry.publisher || !stream.purpose)) stream.purpose = entry.purpose;
      if (entry.publisher) stream.origin = memberName(driver);
      for (const party of ['publisher', 'sender', 'receiver']) stream[party] = entry[party] ?? stream[party];
      stream.subscribers.push(...entry.subscribers);
      stream.time = driver.timestamp_ms;
    }
  }
  return [...streams.values()].map(withGaps);
}

function withGaps(stream) {
  // A publisher's own position is sampled once a second, so it can be behind the other positions.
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

const kWaits = { sender: 'unsent', network: 'in flight', subscriber: 'unread' };

function way(stream) {
  const whole = Math.max(stream.waiting, kLargeBacklog);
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
  return length === 0 ? 'none' : `${bytes(length)} ${kWaits[name]}`;
}

/** Shows only the endpoints and aliases of a stream's channels. The tooltip has the full channels. */
function channelsOf(stream) {
  const brief = (channel) => {
    const [, media, parameters] = channel.match(/^([^?]*)\??(.*)$/s);
    const kept = parameters.split('|').filter((parameter) => /^(endpoint|control|alias)=/.test(parameter));
    return kept.length === 0 ? media : `${media}?${kept.join('|')}`;
  };
  const briefs = [...new Set([...stream.channels].map(brief))];
  const telling = briefs.filter((channel) => channel.includes('?'));
  const listed = telling.length > 0 ? telling : briefs;
  // The purpose already identifies a cluster's stream, so its shortest channel is enough.
  const shortest = listed.reduce((a, b) => (b.length < a.length ? b : a));
  return element('span', { title: [...stream.channels].join('\n') }, stream.purpose ? shortest : listed.join('\n'));
}

let moving = new Set(); // streams that have moved since the page was opened

function streamsPage({ backlog, streams: drivers }, matches) {
  const all = joinStreams(backlog);
  const key = (stream) => `${stream.id} ${stream.session}`;
  moving = new Set(all.filter((stream) => stream.rate > 0 || moving.has(key(stream))).map(key));
  // Small changes in the backlog do not reorder the rows.
  const much = (stream) => 2 * Math.floor(stream.waiting / kLargeBacklog) + moving.has(key(stream));
  all.sort((a, b) => much(b) - much(a) || a.id - b.id || a.session - b.session);
  const worst = all[0];
  const total = all.reduce((sum, stream) => sum + (stream.rate ?? 0), 0);
  let answer = all.length === 0 ? 'There are no streams.' : `No stream is falling behind. Total throughput is ${bytes(total)}/s on ${plural(all.length, 'stream')}.`;
  if (worst !== undefined && worst.waiting > kLargeBacklog) {
    answer = `Stream ${worst.id}${worst.purpose ? ` (${worst.purpose})` : ''} has the largest backlog: ${longestWait(worst)}.`;
  }
  const clusterColumns = [
    { name: 'Purpose', of: (s) => s.purpose ?? kUnknown, look: 'short' },
    { name: 'Publisher', of: (s) => s.origin || kUnknown, look: 'short' },
  ];
  return {
    answer,
    content: [table([
      ...(all.some((s) => s.purpose) ? clusterColumns : []),
      { name: 'Stream', number: true, of: (s) => String(s.id) },
      { name: 'Session', number: true, of: (s) => String(s.session) },
      { name: 'Channel', of: channelsOf, look: 'text' },
      { name: 'Rate', number: true, of: (s) => perSecond(s.rate) },
      { name: 'Position', number: true, of: (s) => count(s.head) },
      { name: 'Backlog', of: (s) => element('div', {}, longestWait(s), way(s)), look: 'short' },
    ], all.filter((s) => matches(`${s.purpose ?? ''} ${s.origin ?? ''} ${s.id} ${s.session} ${[...s.channels].join(' ')}`))),
    ...drivers.flatMap((driver) => driver.silent_channels ?? []).filter(matches)
      .map((channel) => element('p', { className: 'quiet' }, `No publisher is sending to ${channel}.`))],
  };
}

function archivePage({ archives }, matches) {
  const writing = archives.reduce((sum, each) => sum + (each.recording_sessions ?? 0), 0);
  const content = failures(archives);
  let answer = archives.length === 0 ? 'This console observes no archive.' : `${plural(writing, 'stream is', 'streams are')} being recorded.`;
  for (const each of archives) {
    const key = `archive ${placeOf(each)}`;
    const written = each.recordings.reduce((sum, r) => sum + (r.active ? r.position - r.start_position : 0), 0);
    const speed = rate(key, written, each.timestamp_ms);
    if (!each.alive) answer = `The archive ${ownerOf(each)} is down.`;
    content.push(
      element('h2', {}, `Archive ${each.archive_id} ${ownerOf(each)}`),
      element('div', { className: 'figures' },
        figure('Recording rate', perSecond(speed), graph(pointsOf(key), perSecond)),
        figure('Free disk space', bytes(each.free_bytes)),
        figure('Time until the disk is full', speed > 0 ? duration(each.free_bytes / speed) : kUnknown),
        figure('Replays', count(each.replay_sessions ?? 0)),
        figure('Clients', count(each.control_sessions ?? 0))),
      element('h2', {}, each.recording_count > each.recordings.length
        ? `The newest ${count(each.recordings.length)} of ${count(each.recording_count)} recordings`
        : plural(each.recording_count, 'recording')),
      table([
        { name: 'Recording', number: true, of: (r) => String(r.recording_id) },
        { name: 'State', of: (r) => (r.active ? badge('recording', 'good') : badge('stopped', '')) },
        { name: 'Stream', number: true, of: (r) => String(r.stream_id) },
        { name: 'Channel', of: (r) => r.channel },
        { name: 'Length', number: true, of: (r) => (r.position === null ? 'unknown' : bytes(r.position - r.start_position)) },
        { name: 'Started', of: (r) => time(r.start_timestamp_ms) },
      ], each.recordings.filter((r) => matches(`${r.recording_id} ${r.stream_id} ${r.channel}`))));
  }
  return { answer, content };
}

function driverPage({ counters }, matches) {
  const content = [];
  const alive = counters.filter((each) => each.driver === 'active');
  let sent = 0;
  let received = 0;
  for (const each of counters) {
    content.push(element('h2', {}, `Driver ${ownerOf(each)}`));
    if (each.driver !== 'active') {
      content.push(element('p', {}, each.error ?? 'The driver is not running. These are its last values.'));
    }
    const rows = (each.counters ?? []).map((counter) => {
      const key = `${placeOf(each)} ${each.pid} ${counter.id} ${counter.registration_id}`;
      return { ...counter, key, rate: rate(key, counter.value, each.timestamp_ms) };
    });
    const own = (label) => rows.find((row) => row.type === 0 && row.label.startsWith(label));
    sent += own('Bytes sent')?.rate ?? 0;
    received += own('Bytes received')?.rate ?? 0;
    const traffic = [['Sent', 'Bytes sent'], ['Received', 'Bytes received']].map(([what, label]) =>
      own(label) && figure(what, perSecond(own(label).rate), graph(pointsOf(own(label).key), perSecond)));
    const totals = [['Errors', 'Errors'], ['Retransmit requests', 'NAKs sent'], ['Clients timed out', 'Client liveness timeouts']]
      .map(([what, label]) => own(label) && figure(what, count(own(label).value)));
    content.push(element('div', { className: 'figures' }, ...traffic, ...totals), element('h2', {}, 'Counters'), table([
      { name: 'Counter', of: (c) => c.label },
      { name: 'Per second', number: true, of: (c) => (c.rate ? count(c.rate) : '') },
      { name: 'Value', number: true, of: (c) => count(c.value) },
    ], rows.filter((row) => matches(row.label))));
  }
  const answer = alive.length === 0 ? 'No driver is running.' : `Sending ${bytes(sent)}/s and receiving ${bytes(received)}/s.`;
  return { answer, content };
}

/** The member that an error log belongs to, or else its directory. */
const sourceOf = (log) => memberName(log) || placeOf({ peer: log.peer, directory: log.log.replace(/\/[^/]*$/, '') });

function errorsPage({ errors: { logs } }, matches) {
  const all = logs.flatMap((log) => log.errors.map((error) => ({ ...error, component: log.component, log: log.log, source: sourceOf(log) })))
    .sort((a, b) => b.last_timestamp_ms - a.last_timestamp_ms);
  const age = all.length === 0 ? 0 : (Date.now() - all[0].last_timestamp_ms) / 1000;
  return {
    answer: all.length === 0 ? 'No errors have been logged.' : `The last error was ${duration(Math.max(0, age))} ago.`,
    content: all.length === 0 ? [] : [table([
      { name: 'Last seen', of: (e) => time(e.last_timestamp_ms), look: 'short' },
      { name: 'Count', number: true, of: (e) => count(e.count) },
      { name: 'Source', of: (e) => element('span', { title: e.log }, e.source), look: 'short' },
      { name: 'Component', of: (e) => component(e.component), look: 'short' },
      { name: 'Error', of: (e) => e.text, look: 'text' },
    ], all.filter((e) => matches(`${e.source} ${component(e.component)} ${e.component} ${e.text} ${e.log}`)))],
  };
}
