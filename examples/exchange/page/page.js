// Shows the book and the trades, and places orders. order_book.hpp describes the messages.

import { call, follow } from "./cluster.js";

/**
 * @typedef {"buy" | "sell"} Side
 * @typedef {{price: bigint, quantity: number}} Level
 * @typedef {Level & {type: string, side: Side, trader: string, taker: string}} BookEvent
 */

const SHOWN_LEVELS = 8;
const SHOWN_TRADES = 16;
const SIDES = /** @type {const} */ (["buy", "sell"]);

/** @type {Record<Side, Map<bigint, number>>} */
const book = { buy: new Map(), sell: new Map() };
/** @type {BookEvent[]} */
let trades = [];
let frame = 0;

/** @param {string} selector */
const find = (selector) => /** @type {HTMLElement} */ (document.querySelector(selector));

/**
 * Prices have 64 bits, which a JavaScript number would round.
 * @param {string} key
 * @param {number} value
 * @param {{source: string}} [context]
 */
function exactPrices(key, value, context) {
  return key === "price" ? BigInt(context?.source ?? value) : value;
}

/** @param {BookEvent} event */
function apply(event) {
  const levels = book[event.side];
  const change = event.type === "add" ? event.quantity : -event.quantity;
  const quantity = (levels.get(event.price) ?? 0) + change;
  if (quantity === 0) levels.delete(event.price);
  else levels.set(event.price, quantity);
  if (event.type === "trade") trades = [event, ...trades].slice(0, SHOWN_TRADES);
}

/**
 * @param {Side} side
 * @param {(string | number | bigint)[]} values
 */
function tableRow(side, values) {
  const row = document.createElement("tr");
  row.className = side;
  for (const value of values) {
    const cell = row.insertCell();
    cell.textContent = typeof value === "string" ? value : value.toLocaleString("en");
    cell.classList.toggle("number", typeof value !== "string");
  }
  return row;
}

/** @param {BookEvent} trade */
function tradeRow({ side, trader, taker, price, quantity }) {
  return side === "sell"
    ? tableRow("buy", [taker, trader, price, quantity])
    : tableRow("sell", [trader, taker, price, quantity]);
}

function draw() {
  frame = 0;
  const [buys, sells] = SIDES.map((side) => [...book[side]].sort(([a], [b]) => Number(b - a)));
  const shown = { buy: buys.slice(0, SHOWN_LEVELS), sell: sells.slice(-SHOWN_LEVELS) };
  const deepest = Math.max(...[...shown.buy, ...shown.sell].map(([, quantity]) => quantity));
  for (const side of SIDES) {
    const rows = shown[side].map(([price, quantity]) => {
      const row = tableRow(side, [side === "buy" ? "Buy" : "Sell", price, quantity]);
      row.style.setProperty("--depth", `${(100 * quantity) / deepest}%`);
      return row;
    });
    find(`#${side}`).replaceChildren(...rows);
  }
  const empty = SIDES.filter((side) => book[side].size === 0).join(" or ");
  find("#spread").textContent = empty
    ? `There are no ${empty} orders.`
    : `Spread ${sells[sells.length - 1][0] - buys[0][0]}`;
  find("#trades").replaceChildren(...trades.map(tradeRow));
  find("#no-trades").hidden = trades.length > 0;
}

find("form").addEventListener("submit", async (event) => {
  event.preventDefault();
  const form = new FormData(document.forms[0], event.submitter);
  const { trader, side, quantity, price } = Object.fromEntries(form);
  find("fieldset").toggleAttribute("disabled", true);
  find("output").textContent = "Placing the order…";
  const reply = call(`${trader} ${side} ${Number(quantity)} at ${Number(price)}`);
  find("output").textContent = await reply.catch((error) => error.message);
  find("fieldset").toggleAttribute("disabled", false);
  event.submitter?.focus();
});

await follow("state", {
  onState(text, member) {
    /** @type {Record<Side, Level[]> & {trades: BookEvent[]}} */
    const state = JSON.parse(text, exactPrices);
    for (const side of SIDES) {
      book[side] = new Map(state[side].map(({ price, quantity }) => [price, quantity]));
    }
    trades = state.trades;
    draw();
    find("#connection").textContent = `Live from member ${member}`;
    find("#connection").className = "live";
  },
  onEvent(text) {
    apply(JSON.parse(text, exactPrices));
    frame ||= requestAnimationFrame(draw);
  },
  onLost() {
    find("#connection").textContent = "Reconnecting… The book may be out of date.";
    find("#connection").className = "";
  },
});
