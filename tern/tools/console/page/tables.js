// Tables that the reader can filter and sort.
'use strict';

const kMaxRows = 500; // The filter finds the rest of a longer table.
const kNoMatch = 'No row matches the filter.';
const kTextOrder = new Intl.Collator('en', { numeric: true });

/**
 * Returns a test of whether a text contains all words of the filter. A number belongs to the word before it if that is
 * "member" or one of `nouns`, so "member 1" finds neither member 10 nor every row with a 1.
 */
function filterOf(filter, nouns = []) {
  const terms = [];
  for (const word of filter.toLowerCase().split(/\s+/)) {
    if (/^-?\d+$/.test(word) && ['member', ...nouns].includes(terms.at(-1))) terms.push(`${terms.pop()} ${word} `);
    else terms.push(word);
  }
  return (text, labelled = '') => {
    const lower = text.toLowerCase();
    const words = `${lower} ${labelled.toLowerCase()} `.replace(/[\s,.:;)]+/g, ' ');
    return terms.every((term) => (term.endsWith(' ') ? words : lower).includes(term));
  };
}

function cellOf(column, row) {
  const made = element('td', { className: column.number ? 'number' : (column.look ?? '') }, column.of(row));
  made.dataset.name = column.name;
  return made;
}

/** Measurements are not searched, because their rows would come and go. Tooltips are. */
function matchingLines(columns, lines, filter, owner) {
  const matches = filterOf(filter, columns.map((column) => column.name.toLowerCase()));
  return lines.filter(({ cells }) => {
    const searched = cells.filter((_, i) => !columns[i].measure);
    return matches([owner, ...searched.map((cell) => `${cell.textContent} ${cell.firstElementChild?.title ?? ''}`)].join(' '),
      searched.map((cell) => `${cell.dataset.name} ${cell.textContent}`).join(' '));
  });
}

/** Rows without a value come last in both directions. */
function sortLines(columns, lines, { sort, isDescending }) {
  const index = columns.findIndex((column) => column.name === sort);
  if (index < 0) return;
  const { measure, number } = columns[index];
  const valueOf = ({ row, cells }) => {
    if (measure) return measure(row);
    const text = cells[index].textContent;
    if (text === kUnknown) return null;
    return number ? Number(text) : text;
  };
  lines.sort((first, second) => {
    const [a, b] = [valueOf(first), valueOf(second)];
    if (!isKnown(a) || !isKnown(b)) return isKnown(b) - isKnown(a);
    return (typeof a === 'string' ? kTextOrder.compare(a, b) : a - b) * (isDescending ? -1 : 1);
  });
}

function headingOf(column, { sort, isDescending }) {
  const made = element('th', { className: column.number ? 'number' : '', scope: 'col' },
    element('button', { type: 'button', value: column.name }, column.name));
  if (column.name === sort) made.setAttribute('aria-sort', isDescending ? 'descending' : 'ascending');
  return keyed(column.name, made);
}

/**
 * Each column is {name, number, look, of: row => text or element, measure: row => the number that `of` formats}.
 * `keyOf` identifies a row, `choices` are the reader's {filter, sort, isDescending}, and the filter also searches `owner`.
 */
function table(columns, rows, keyOf, choices, owner = '') {
  let lines = rows.map((row) => ({ row, cells: columns.map((column) => cellOf(column, row)) }));
  if (choices.filter) lines = matchingLines(columns, lines, choices.filter, owner);
  sortLines(columns, lines, choices);
  let remark = lines.length === 0 && rows.length > 0 ? kNoMatch : '';
  if (lines.length > kMaxRows) remark = `${count(lines.length - kMaxRows)} more rows are hidden. Use the filter to find them.`;
  return keyed(`table ${owner}`, element('div', { className: 'table' },
    element('table', {},
      element('thead', {}, element('tr', {}, ...columns.map((column) => headingOf(column, choices)))),
      element('tbody', {}, ...lines.slice(0, kMaxRows).map(({ row, cells }) => keyed(keyOf(row), element('tr', {}, ...cells))))),
    remark ? element('p', { className: 'quiet' }, remark) : null));
}

/** A column of measurements, which may be missing. */
const measured = (name, measure, format) => ({ name, number: true, measure, of: (row) => shown(measure(row), format) });

/** The part of a page about one driver or archive. It is left out if the filter matches none of its table's rows. */
function section(key, choices, ...children) {
  const made = keyed(key, element('section', {}, ...children));
  return choices.filter && made.querySelector('tbody tr') === null ? null : made;
}
