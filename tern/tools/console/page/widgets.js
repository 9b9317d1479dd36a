// The building blocks of the console's pages. Everything shown comes from other processes, some of them on other
// machines, so it is always inserted as text and never as HTML.
'use strict';

const kGraphSpanMs = 300_000;
const kMinGraphSpanMs = 60_000;
const kGraphGapMs = 5000; // A line is interrupted where two points are further apart.
const kUnknown = '–';

function element(tag, properties = {}, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children.filter((child) => child !== null && child !== undefined));
  return made;
}

const badge = (word, look) => element('span', { className: `badge ${look}` }, word);

/** Gives an element the identity by which patch.js recognises it in the next update. */
function keyed(key, made) {
  made.dataset.key = key;
  return made;
}

// --- Text

const isKnown = (value) => value !== null && value !== undefined;
/** Formats a value that may be missing. */
const shown = (value, format) => (isKnown(value) ? format(value) : kUnknown);
const count = (value) => Number(value).toLocaleString('en-US', { maximumFractionDigits: 0 });
const plural = (number, one, many = `${one}s`) => `${count(number)} ${number === 1 ? one : many}`;
const time = (ms) => new Date(ms).toLocaleString();
const perSecond = (value) => shown(value, () => `${bytes(value)}/s`);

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
  const [length, name] = units.find(([each]) => seconds >= 2 * each) ?? units[3];
  return plural(Math.floor(seconds / length), name);
}

function latency(us) {
  if (us < 1000) return `${count(us)} µs`;
  return us < 1e6 ? `${(us / 1000).toFixed(us < 1e5 ? 1 : 0)} ms` : `${(us / 1e6).toFixed(1)} s`;
}

const kComponents = {
  MEDIA_DRIVER: 'media driver',
  ARCHIVE: 'archive',
  CONSENSUS_MODULE: 'consensus module',
  CONTAINER: 'service container',
  BACKUP: 'cluster backup',
};
const component = (name) => kComponents[name] ?? name;

/** "member 1" for anything that belongs to a member, and otherwise an empty string. */
function memberName(owned) {
  if (!isKnown(owned.member_id)) return '';
  return `member ${owned.member_id}${owned.cluster_id ? ` of cluster ${owned.cluster_id}` : ''}`;
}

/** A directory, preceded by the peer that observes it. */
const placeOf = (owned) => (owned.peer ? `${owned.peer}: ${owned.directory}` : owned.directory);

/** A card for each document that could not be read. */
const failures = (documents) => documents.filter((each) => each.error)
  .map((each) => element('p', { className: 'card bad' }, [memberName(each), placeOf(each), each.error].filter(Boolean).join(': ')));

// --- Rates and graphs

const readings = new Map();

/** The increase per second. It is null at the first reading, and after the value was reset. */
function rate(key, value, timestampMs) {
  const known = readings.get(key) ?? { points: [] };
  readings.set(key, known);
  known.readAt = Date.now();
  if (known.time !== timestampMs) {
    const elapsed = (timestampMs - known.time) / 1000;
    const isNext = known.time !== undefined && value >= known.value && elapsed > 0;
    known.rate = isNext ? (value - known.value) / elapsed : null;
    known.points = known.points.filter(([at]) => at < timestampMs && timestampMs - at <= kGraphSpanMs);
    known.points.push([timestampMs, known.rate]);
    known.time = timestampMs;
    known.value = value;
  }
  return known.rate;
}

const pointsOf = (key) => readings.get(key)?.points ?? [];

/** Drops the readings of streams and counters that no longer exist. */
function forgetOldReadings() {
  for (const [key, known] of readings) {
    if (Date.now() - known.readAt > kGraphSpanMs) readings.delete(key);
  }
}

function svgElement(tag, attributes) {
  const made = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  return made;
}

/** Splits [time, value] points into the runs that have no missing value and no gap. */
function runsOf(points) {
  const runs = [[]];
  points.forEach(([at, value], i) => {
    if (!isKnown(value) || (i > 0 && at - points[i - 1][0] > kGraphGapMs)) runs.push([]);
    if (isKnown(value)) runs.at(-1).push([at, value]);
  });
  return runs.filter((run) => run.length > 1);
}

/** A graph of [time, value] points from 0 to their peak, with a caption that gives both scales. */
function graph(points, format) {
  const end = points.at(-1)?.[0] ?? 0;
  const spanMs = Math.max(1, Math.ceil((end - (points[0]?.[0] ?? 0)) / kMinGraphSpanMs)) * kMinGraphSpanMs;
  const values = points.map(([, value]) => value).filter(isKnown);
  const peak = Math.max(0, ...values);
  const x = (at) => (100 - (100 * (end - at)) / spanMs).toFixed(2);
  const y = (value) => (19.5 - (19 * value) / (peak || 1)).toFixed(2);
  const svg = svgElement('svg', { viewBox: '0 0 100 20', preserveAspectRatio: 'none', 'aria-hidden': 'true' });
  for (const run of runsOf(points)) {
    const line = run.map(([at, value]) => `${x(at)},${y(value)}`).join(' ');
    svg.append(svgElement('polygon', { points: `${x(run[0][0])},20 ${line} ${x(run.at(-1)[0])},20` }),
      svgElement('polyline', { points: line }));
  }
  return element('div', {}, svg, element('div', { className: 'scale' },
    element('span', {}, `last ${spanMs / 60_000} min`),
    element('span', {}, values.length === 0 ? '' : `peak ${format(peak)}`)));
}

const quiet = (text) => element('span', { className: 'quiet' }, text);

function figure(what, value, ...below) {
  return element('div', { className: 'card' }, element('span', { className: 'what' }, what),
    element('span', { className: 'value' }, value), ...below);
}

const note = (text) => element('div', { className: 'note' }, text);

/** How long the free space of a component's disk lasts, if it goes on shrinking as it has. */
const timeUntilFull = (disk) => (isKnown(disk.seconds_until_full) ? duration(disk.seconds_until_full) : quiet('not filling'));
