"""A second implementation of the order book, which predicts its replies and events."""

import heapq
from collections.abc import Iterable

# The columns of the consumer's table that `replay` predicts.
EVENTS = "SELECT sequence, type, order_id, trader, side, quantity, price, taker FROM events"


def replay(commands: Iterable[str]) -> tuple[list[str], list[tuple[object, ...]]]:
    """Returns the replies to the orders, and their events."""
    books: dict[str, list[tuple[int, int, str, int]]] = {"buy": [], "sell": []}
    replies = []
    events: list[tuple[object, ...]] = []
    for order, command in enumerate(commands, 1):
        trader, side, quantity, _, price = command.split()
        other_side, rank = ("sell", -int(price)) if side == "buy" else ("buy", int(price))
        others, left = books[other_side], int(quantity)
        while left and others and others[0][0] + rank <= 0:
            other_rank, other, maker, offered = heapq.heappop(others)
            traded = min(left, offered)
            left -= traded
            events.append(("trade", other, maker, other_side, traded, abs(other_rank), trader))
            if offered > traded:
                heapq.heappush(others, (other_rank, other, maker, offered - traded))
        if left:
            heapq.heappush(books[side], (rank, order, trader, left))
            events.append(("add", order, trader, side, left, int(price), None))
        replies.append(f"order {order}: {int(quantity) - left} traded, {left} in the book")
    return replies, [(sequence, *event) for sequence, event in enumerate(events, 1)]
