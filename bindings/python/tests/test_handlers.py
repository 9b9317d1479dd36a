import asyncio
import dataclasses
import enum
import inspect
import sys
from typing import Literal

import pytest
import tern_cluster as tern
from bank_service import Bank, InsufficientFunds
from members import running_cluster


class Colour(enum.Enum):
    RED = "red"


@dataclasses.dataclass
class Item:
    colour: Colour
    weight: float = 0.5


class Shop(tern.StateMachine):
    def __init__(self):
        self.calls = 0

    @tern.command
    def echo(
        self, items: list[Item], best: Item | None = None, size: Literal[1, 2] = 1
    ) -> list[Item]:
        self.calls += size
        assert all(isinstance(it.colour, Colour) and type(it.weight) is float for it in items)
        return [*items, best] if best else items

    @tern.command
    def plan(self, cancels: int = 0) -> int | None:
        if cancels and not self.cluster.cancel(cancels):
            raise tern.RefusedError("too late")
        return None if cancels else self.cluster.schedule(1.5, "echo", {"items": []})

    @tern.query
    def count(self) -> int:
        return self.calls

    def save(self):
        yield str(self.calls)

    def load(self, record):
        self.calls = int(record)


def problem_of(action, *arguments, **options):
    with pytest.raises(tern.RefusedError) as caught:
        action(*arguments, **options)
    return caught.value.problem


def test_arguments_and_results_have_their_hinted_types():
    shop = tern.Harness(Shop)
    arguments = {"items": [{"colour": "red", "weight": 2}], "best": Item(Colour.RED)}
    assert shop.call_handler("echo", arguments) == [
        {"colour": "red", "weight": 2.0},
        {"colour": "red", "weight": 0.5},
    ]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"items": [{"colour": "blue"}]}, 'items[0].colour must be one of ["red"]'),
        ({"items": [], "best": {}}, "best.colour is missing"),
        ({"items": [], "best": 1}, "best must be an object or null"),
        ({"items": [], "size": 1.0}, "size must be an integer"),
        ({"items": [], "self": 1}, "self is not a known field"),
    ],
)
def test_bad_input_reaches_no_handler(arguments, message):
    shop = tern.Harness(Shop)
    assert problem_of(shop.call_handler, "echo", arguments)["message"] == message
    assert problem_of(shop.call, "echo")["error"] == "invalid"
    assert shop.query_handler("count") == 0


def test_a_faulty_handler_is_named_at_the_start():
    class Faulty(Shop):
        @tern.command
        def upload(self, data: bytes): ...

    with pytest.raises(TypeError, match=r"upload\(\) cannot be a handler: .*bytes"):
        tern.Harness(Faulty)


def test_delayed_commands_are_saved_and_can_be_cancelled():
    shop = tern.Harness(Shop)
    first, _ = shop.call_handler("plan"), shop.call_handler("plan")
    shop.restart()
    shop.call_handler("plan", {"cancels": first})
    shop.advance(1.5)
    assert shop.query_handler("count") == 1
    assert problem_of(shop.call_handler, "plan", {"cancels": first})["message"] == "too late"


def test_the_bank_knows_its_callers():
    bank = tern.Harness(Bank)
    deposit = {"account": "ada", "amount": 50}
    assert problem_of(bank.call_handler, "deposit", deposit, caller="ada")["http_status"] == 403
    bank.call_handler("deposit", deposit, caller="worker")
    for _ in range(2):
        later = {"seconds": 60, "target": "grace", "amount": 30}
        bank.call_handler("transfer_later", later, caller="ada")
    bank.advance(60)
    assert bank.query_handler("balance", caller="grace") == 30
    problem = problem_of(bank.call_handler, "pay_out", {"iban": "", "amount": 21}, caller="ada")
    assert (problem["error"], problem["detail"]) == (InsufficientFunds.code, {"balance": 20})


def test_rows_have_the_names_of_their_columns():
    class Report(Bank):
        @tern.query
        def rows(self):
            return self.store.execute("SELECT 1 AS one, 'x' AS \"ä b\"").dicts()

    assert tern.Harness(Report).query_handler("rows") == [{"one": 1, "ä b": "x"}]


def test_a_simulation_says_when_nearly_everything_is_refused():
    def deposit_as(caller):
        def command(request):
            request.call_as(caller)
            return tern.named("deposit", {"account": "ada", "amount": 1})

        return tern.simulate(Bank, command, seeds=1, seconds=1)

    deposit_as("worker")
    with pytest.raises(tern.SimulationError, match=r"has refused (\d+) of \1 commands.*forbidden"):
        deposit_as("ada")


def test_both_clients_call_by_name():
    async def balance(endpoints):
        async with tern.AsyncClient(endpoints) as client:
            await client.call_handler("transfer", {"target": "bo", "amount": 2}, caller="ada")
            return await client.query_handler("balance", caller="ada")

    with running_cluster([sys.executable, inspect.getfile(Bank)]) as cluster:
        with tern.Client(cluster.endpoints) as client:
            for _ in range(2):
                deposit = {"account": "ada", "amount": 5}
                client.call_handler("deposit", deposit, key="once", caller="worker")
            assert client.query_handler("balance", caller="ada") == 5
        assert asyncio.run(balance(cluster.endpoints)) == 3
