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

function streamsPage({ backlog, streams: drivers }, choices) {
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
      measured('Rate', (s) => s.rate, perSecond),
      measured('Position', (s) => s.head, count),
      { name: 'Backlog', measure: (s) => s.waiting, of: (s) => element('div', {}, longestWait(s), way(s)), look: 'short' },
    ], all, key, choices),
    ...drivers.flatMap((driver) => driver.silent_channels ?? []).filter((channel) => filterOf(choices.filter)(channel))
      .map((channel) => element('p', { className: 'quiet' }, `No publisher is sending to ${channel}.`))],
  };
}

function archiveSection(archive, choices) {
  const key = `archive ${placeOf(archive)}`;
  const written = archive.recordings.reduce((sum, r) => sum + (r.active ? r.position - r.start_position : 0), 0);
  const speed = rate(key, written, archive.timestamp_ms);
  return section(key, choices,
    element('h2', {}, `Archive ${archive.archive_id} ${ownerOf(archive)}`),
    element('div', { className: 'figures' },
      figure('Recording rate', perSecond(speed), graph(pointsOf(key), perSecond)),
      figure('Time until the disk is full', timeUntilFull(archive), note(`${shown(archive.free_bytes, bytes)} free`)),
      figure('Replays', count(archive.replay_sessions ?? 0)),
      figure('Clients', count(archive.control_sessions ?? 0))),
    element('h2', {}, archive.recording_count > archive.recordings.length
      ? `The newest ${count(archive.recordings.length)} of ${count(archive.recording_count)} recordings`
      : plural(archive.recording_count, 'recording')),
    table([
      { name: 'Recording', number: true, of: (r) => String(r.recording_id) },
      { name: 'State', of: (r) => (r.active ? badge('recording', 'good') : badge('stopped', '')) },
      { name: 'Stream', number: true, of: (r) => String(r.stream_id) },
      { name: 'Channel', of: (r) => r.channel },
      measured('Length', (r) => (r.position === null ? null : r.position - r.start_position), bytes),
      { name: 'Started', measure: (r) => r.start_timestamp_ms, of: (r) => time(r.start_timestamp_ms) },
    ], archive.recordings, (r) => r.recording_id, choices, ownerOf(archive)));
}

function orNoMatch(sections) {
  const isEmpty = sections.length > 0 && !sections.some(Boolean);
  return isEmpty ? [element('p', { className: 'quiet' }, kNoMatch)] : sections.filter(Boolean);
}

function archivePage({ archives }, choices) {
  const writing = archives.reduce((sum, each) => sum + (each.recording_sessions ?? 0), 0);
  const down = archives.find((each) => !each.alive);
  let answer = archives.length === 0 ? 'This console observes no archive.' : `${plural(writing, 'stream is', 'streams are')} being recorded.`;
  if (down) answer = `The archive ${ownerOf(down)} is down.`;
  return { answer, content: [...failures(archives), ...orNoMatch(archives.map((each) => archiveSection(each, choices)))] };
}

function withRates(driver) {
  const counters = (driver.counters ?? []).map((counter) => {
    const key = `${placeOf(driver)} ${driver.pid} ${counter.id} ${counter.registration_id}`;
    return { ...counter, key, rate: rate(key, counter.value, driver.timestamp_ms) };
  });
  return { ...driver, counters };
}

const systemCounter = (driver, label) => driver.counters.find((counter) => counter.type === 0 && counter.label.startsWith(label));

function driverSection(driver, choices) {
  const own = (label) => systemCounter(driver, label);
  const traffic = [['Sent', 'Bytes sent'], ['Received', 'Bytes received']].map(([what, label]) =>
    own(label) && figure(what, perSecond(own(label).rate), graph(pointsOf(own(label).key), perSecond)));
  const totals = [['Errors', 'Errors'], ['Retransmit requests', 'NAKs sent'], ['Clients timed out', 'Client liveness timeouts']]
    .map(([what, label]) => own(label) && figure(what, count(own(label).value)));
  return section(placeOf(driver), choices,
    element('h2', {}, `Driver ${ownerOf(driver)}`),
    driver.driver === 'active' ? null : element('p', {}, driver.error ?? 'The driver is not running. These are its last values.'),
    element('div', { className: 'figures' }, ...traffic, ...totals),
    element('h2', {}, 'Counters'),
    table([
      { name: 'Counter', of: (c) => c.label },
      measured('Per second', (c) => c.rate, (value) => (value ? count(value) : '')),
      measured('Value', (c) => c.value, count),
    ], driver.counters, (c) => c.key, choices, ownerOf(driver)));
}

function driverPage({ counters }, choices) {
  const drivers = counters.map(withRates);
  const total = (label) => perSecond(drivers.reduce((sum, driver) => sum + (systemCounter(driver, label)?.rate ?? 0), 0));
  const isRunning = drivers.some((driver) => driver.driver === 'active');
  return {
    answer: isRunning ? `Sending ${total('Bytes sent')} and receiving ${total('Bytes received')}.` : 'No driver is running.',
    content: orNoMatch(drivers.map((driver) => driverSection(driver, choices))),
  };
}

/** The member that an error log belongs to, or else its directory. */
const sourceOf = (log) => memberName(log) || placeOf({ peer: log.peer, directory: log.log.replace(/\/[^/]*$/, '') });

function errorsPage({ errors: { logs } }, choices) {
  const all = logs.flatMap((log) => log.errors.map((error) => ({ ...error, component: log.component, log: log.log, source: sourceOf(log) })))
    .sort((a, b) => b.last_timestamp_ms - a.last_timestamp_ms);
  const age = all.length === 0 ? 0 : (Date.now() - all[0].last_timestamp_ms) / 1000;
  return {
    answer: all.length === 0 ? 'No errors have been logged.' : `The last error was ${duration(Math.max(0, age))} ago.`,
    content: all.length === 0 ? [] : [table([
      { name: 'Last seen', measure: (e) => e.last_timestamp_ms, of: (e) => time(e.last_timestamp_ms), look: 'short' },
      measured('Count', (e) => e.count, count),
      { name: 'Source', of: (e) => element('span', { title: e.log }, e.source), look: 'short' },
      { name: 'Component', of: (e) => component(e.component), look: 'short' },
      { name: 'Error', of: (e) => e.text, look: 'text' },
    ], all, (e) => `${e.log} ${e.text}`, choices)],
  };
}
